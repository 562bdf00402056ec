// Package hint attaches advice to errors. An error says what failed, and its hint says what to do.
package hint

import "errors"

type hinted struct {
	error
	hint string
}

// Hint returns the advice.
func (h hinted) Hint() string { return h.hint }

// Unwrap returns the error without the advice.
func (h hinted) Unwrap() error { return h.error }

// Wrap returns err with a hint, or nil if err is nil.
func Wrap(err error, hint string) error {
	if err == nil {
		return nil
	}
	return hinted{err, hint}
}

// New returns an error with a text and a hint.
func New(text, hint string) error { return hinted{errors.New(text), hint} }

// Of returns the outermost hint of err, or "". A type of error that callers test for can give its
// hint with a method Hint.
func Of(err error) string {
	var h interface{ Hint() string }
	if errors.As(err, &h) {
		return h.Hint()
	}
	return ""
}
