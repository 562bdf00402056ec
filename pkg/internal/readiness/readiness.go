// Package readiness passes the state of a component from its Run to its Ready.
package readiness

import (
	"errors"
	"sync/atomic"
)

// Result is the last result of a component. The zero value has none. It is safe for concurrent use.
type Result struct{ last atomic.Pointer[error] }

// Set stores why the component is not ready, or nil if it is.
func (r *Result) Set(err error) { r.last.Store(&err) }

// Reset forgets the result, for a component that has stopped.
func (r *Result) Reset() { r.last.Store(nil) }

// Err returns the last result. Without one, it returns an error with the text pending.
func (r *Result) Err(pending string) error {
	if last := r.last.Load(); last != nil {
		return *last
	}
	return errors.New(pending)
}
