package hosts

import (
	"os/exec"
	"runtime"
	"syscall"
)

// parent starts processes on one operating-system thread. The kernel kills them when this thread
// exits. The watchdog kills their children.
type parent struct {
	start chan *exec.Cmd
	done  chan error
}

func newParent() *parent {
	p := &parent{start: make(chan *exec.Cmd), done: make(chan error)}
	go p.run()
	return p
}

// run does not unlock its thread, so that this exits with the goroutine.
func (p *parent) run() {
	runtime.LockOSThread()
	for cmd := range p.start {
		if cmd.SysProcAttr == nil {
			cmd.SysProcAttr = &syscall.SysProcAttr{}
		}
		cmd.SysProcAttr.Pdeathsig = syscall.SIGKILL
		p.done <- cmd.Start()
	}
}

// Start starts cmd. The caller must call its Wait method.
func (p *parent) Start(cmd *exec.Cmd) error {
	p.start <- cmd
	return <-p.done
}

func (p *parent) end() { close(p.start) }
