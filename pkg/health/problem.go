package health

import (
	"cmp"
	"errors"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// Severity says how urgent a problem is.
type Severity string

// The severities.
const (
	Warning Severity = "warning" // it works, but needs attention
	Error   Severity = "error"   // something does not work
)

// Problem is something that needs an operator. Its code and its object identify it on a machine, while
// its cause can change. A component must set only Code and Cause.
type Problem struct {
	Code      Code      `json:"code"`
	Object    string    `json:"object"` // what has the problem; by default the component
	Severity  Severity  `json:"severity"`
	Component string    `json:"component"` // that reports it
	Cause     string    `json:"cause"`
	Remedy    string    `json:"remedy,omitempty"`
	Since     time.Time `json:"since"`

	err error
}

// Error returns the cause.
func (p Problem) Error() string { return p.Cause }

// Hint returns the remedy.
func (p Problem) Hint() string { return p.Remedy }

// Unwrap returns the error from which the problem was made, or nil.
func (p Problem) Unwrap() error { return p.err }

// Complete returns the problem with defaults in its empty fields.
func (p Problem) Complete(component string, since time.Time) Problem {
	p.Component = cmp.Or(p.Component, component)
	p.Object = printable.Line(cmp.Or(p.Object, p.Component)) // a label must be valid UTF-8
	p.Severity = cmp.Or(p.Severity, defaults[p.Code].Severity, Error)
	p.Remedy = cmp.Or(p.Remedy, p.Code.Remedy())
	p.Since = cmp.Or(p.Since, since)
	return p
}

// Wrap returns err as a problem with this code and the same text and hint, or nil if err is nil.
func (c Code) Wrap(err error) error {
	if err == nil {
		return nil
	}
	return Problem{Code: c, Cause: err.Error(), Remedy: hint.Of(err), err: err}
}

// From returns err as one problem with its whole text and its hint. The code is that of the first
// problem in err, or that of a fault of a disk, or the fallback.
func From(err error, fallback Code) Problem {
	p, _ := errors.AsType[Problem](err)
	p.Cause, p.Remedy, p.err = err.Error(), hint.Of(err), err
	p.Code = cmp.Or(p.Code, DiskFault(p.Cause), fallback)
	return p
}

// split is like From, but returns a problem for each joined error if one of them has a code.
func split(err error, fallback Code) []Problem {
	if err == nil {
		return nil
	}
	var list []Problem
	if _, coded := errors.AsType[Problem](err); coded {
		for _, part := range joined(err) {
			list = append(list, split(part, fallback)...)
		}
	}
	if len(list) > 1 {
		return list
	}
	return []Problem{From(err, fallback)}
}

// joined returns the parts of the first errors.Join in err that is not inside a Problem.
func joined(err error) []error {
	switch e := err.(type) {
	case nil, Problem:
		return nil
	case interface{ Unwrap() []error }:
		again := errors.Join(e.Unwrap()...)
		if again != nil && again.Error() == err.Error() { // and not one sentence with several %w
			return e.Unwrap()
		}
	}
	return joined(errors.Unwrap(err))
}
