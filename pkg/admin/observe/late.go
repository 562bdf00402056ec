package observe

import (
	"context"
	"errors"
	"strings"

	"github.com/kelp-project/kelp/pkg/admin/issue"
)

// before returns the result of read, or late if ctx is done before. Reading from a disk that does not
// respond cannot be canceled.
func before[T any](ctx context.Context, read func() T, late T) T {
	result := make(chan T, 1)
	go func() { result <- read() }()
	select {
	case r := <-result:
		return r
	case <-ctx.Done():
		return late
	}
}

// try is like before, for functions that can fail. It returns an error if ctx is done before.
func try[T any](ctx context.Context, read func() (T, error)) (T, error) {
	type result struct {
		value T
		err   error
	}
	r := before(ctx, func() result {
		value, err := read()
		return result{value, err}
	}, result{err: whyLate(observeLoad())})
	return r.value, r.err
}

var errDisk = errors.New("a disk or a network file system does not respond")

// whyLate returns why reading some files has taken many seconds. It blames a disk only on a machine that
// has enough CPU and memory.
func whyLate(l Load) error {
	if found := l.Shortages(); len(found) > 0 {
		return errors.New("the check did not finish: " + strings.Join(found, "; "))
	}
	return errDisk
}

// unfinishedChecks is the finding about checks of this machine that have not ended in time.
func unfinishedChecks(l Load) issue.Issue {
	const text = "the checks of this machine did not finish"
	if found := l.Shortages(); len(found) > 0 {
		return issue.Issue{Level: issue.Unknown, Subject: issue.SubjectMachine, Text: text, Cause: strings.Join(found, "; "), Next: []string{"top -b -n 1 | head -n 20"}}
	}
	return issue.NewProblem(issue.SubjectMachine, text, errDisk.Error(), "dmesg --level=err,warn | tail").Follows(issue.DiskHangs)
}
