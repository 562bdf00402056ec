// Package progress reports and prints how far a long operation has come.
package progress

import (
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// Update is the state of an operation.
type Update struct {
	Step        string
	Done, Total int64 // bytes; 0 if the step does not know them
}

// String returns the update as one line.
func (u Update) String() string {
	switch {
	case u.Total > 0:
		return fmt.Sprintf("%s: %s of %s", u.Step, printable.Size(u.Done), printable.Size(u.Total))
	case u.Done > 0:
		return u.Step + ": " + printable.Size(u.Done)
	}
	return u.Step
}

// Func receives updates. Its methods do nothing if it is nil.
type Func func(Update)

// Step reports that a step has begun.
func (f Func) Step(step string) { f.Bytes(step, 0, 0) }

// Stepf is like Step, with a format.
func (f Func) Stepf(format string, args ...any) { f.Step(fmt.Sprintf(format, args...)) }

// Bytes reports how much of its data a step has processed.
func (f Func) Bytes(step string, done, total int64) {
	if f != nil {
		f(Update{step, done, total})
	}
}

// Printer prints a line for each step. On a terminal, counts of bytes change one line. Other outputs,
// such as that of ssh, get a line for them every few seconds.
type Printer struct {
	To       io.Writer
	Terminal bool

	mu      sync.Mutex
	last    Update
	printed time.Time
	open    bool // the terminal shows a count without a line break
}

// Print is a Func.
func (p *Printer) Print(u Update) {
	p.mu.Lock()
	defer p.mu.Unlock()
	interval := 2 * time.Second
	if p.Terminal {
		interval = time.Second / 5
	}
	tooSoon := u.Step == p.last.Step && time.Since(p.printed) < interval
	if u.Step == "" || u == p.last || tooSoon {
		return
	}
	p.erase()
	counts := u.Done > 0 || u.Total > 0
	p.last, p.printed, p.open = u, time.Now(), p.Terminal && counts
	fmt.Fprint(p.To, printable.Line(u.String()))
	if !p.open {
		fmt.Fprintln(p.To)
	}
}

// Close removes the last count from a terminal.
func (p *Printer) Close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.erase()
}

func (p *Printer) erase() {
	if p.open {
		fmt.Fprint(p.To, "\r\x1b[K")
	}
	p.open = false
}
