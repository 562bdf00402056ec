// Package wakeup wakes loops that update something after changes.
package wakeup

// Signal wakes the goroutine that receives from it. Several calls of Send before it receives wake it
// once.
type Signal chan struct{}

// New returns a Signal.
func New() Signal { return make(Signal, 1) }

// Send wakes the receiver. It does not block.
func (s Signal) Send() {
	select {
	case s <- struct{}{}:
	default: // it will wake up in any case
	}
}
