package attempts

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"net"
	"slices"
	"strings"
)

// Join returns an error of one line with the errors that are not nil, or nil. Each must name its way.
// Refusals and faults come first, then ways that lack the thing, and last those without a response.
func Join(errs ...error) error {
	errs = slices.DeleteFunc(slices.Clone(errs), func(err error) bool { return err == nil })
	if len(errs) == 0 {
		return nil
	}
	slices.SortStableFunc(errs, func(a, b error) int { return cmp.Compare(rankOf(a), rankOf(b)) })
	return failures(errs)
}

type failures []error

func (f failures) Error() string {
	var texts []string
	for _, err := range f {
		if !slices.Contains(texts, err.Error()) {
			texts = append(texts, err.Error())
		}
	}
	return strings.Join(texts, "; ")
}

// Unwrap returns the most telling error. But a thing counts as missing only if all ways lack it.
func (f failures) Unwrap() error {
	i := slices.IndexFunc(f, func(err error) bool { return rankOf(err) != missing })
	return f[max(i, 0)]
}

// rank orders errors by how much they tell.
type rank int

const (
	fault rank = iota
	missing
	noResponse
)

func rankOf(err error) rank {
	operation, isNetwork := errors.AsType[*net.OpError](err)
	notConnected := isNetwork && operation.Op != "remote error" // that is an alert of TLS
	switch {
	case notConnected, errors.Is(err, context.DeadlineExceeded):
		return noResponse
	case errors.Is(err, fs.ErrNotExist):
		return missing
	}
	return fault
}
