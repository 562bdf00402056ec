package preflight

import (
	"slices"

	"github.com/prometheus/procfs"

	"github.com/kelp-project/kelp/pkg/internal/sockets"
)

// Listeners returns the matching TCP listeners of this machine.
func Listeners(matches func(Listener) bool) ([]Listener, error) {
	return observeListeners("/proc", matches)
}

// observeListeners returns the matching TCP listeners of this network namespace, with their
// processes if these are visible. Searching the processes takes tens of milliseconds.
func observeListeners(proc string, matches func(Listener) bool) ([]Listener, error) {
	open, err := sockets.Listening(proc, "tcp")
	var all []Listener
	for _, s := range open {
		l := Listener{Address: s.Address, Inode: s.Inode}
		if matches(l) {
			all = append(all, l)
		}
	}
	if len(all) > 0 {
		findOwners(proc, all)
	}
	return all, err
}

// findOwners sets the processes of the sockets.
func findOwners(proc string, sockets []Listener) {
	for _, p := range processes(proc) {
		open, _ := p.FileDescriptorTargets() // the process may have exited
		for i, s := range sockets {
			if s.PID == 0 && slices.Contains(open, "socket:["+s.Inode+"]") {
				sockets[i].PID = p.PID
				sockets[i].Command, _ = p.Comm()
			}
		}
	}
}

// processes returns the visible processes, or none if they cannot be listed.
func processes(proc string) procfs.Procs {
	files, err := procfs.NewFS(proc)
	if err != nil {
		return nil
	}
	all, _ := files.AllProcs()
	return all
}
