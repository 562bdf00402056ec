package preflight

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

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
	links, err := filepath.Glob(filepath.Join(proc, "[0-9]*", "fd", "*"))
	if err != nil {
		return // impossible: the pattern is constant
	}
	for _, link := range links {
		target, err := os.Readlink(link)
		if err != nil || !strings.HasPrefix(target, "socket:[") {
			continue
		}
		inode := strings.TrimSuffix(strings.TrimPrefix(target, "socket:["), "]")
		i := slices.IndexFunc(sockets, func(l Listener) bool { return l.Inode == inode && l.PID == 0 })
		if i < 0 {
			continue
		}
		dir := filepath.Dir(filepath.Dir(link))
		if pid, err := strconv.Atoi(filepath.Base(dir)); err == nil {
			sockets[i].PID = pid
			sockets[i].Command = readText(dir, "comm") // the process may have exited
		}
	}
}
