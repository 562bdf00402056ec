package limits

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

// displaced reports whether another program has moved a process out of the container's cgroup.
func (r *running) displaced(p process, h hierarchy) bool {
	cgroup := p.cgroupIn(h)
	if cgroup == "" || r.owns(cgroup) {
		return false
	}
	if !r.admin {
		return true
	}
	// Storage drivers move their daemons away on purpose, so that these outlive the container. systemd
	// moves processes only towards the root, and leaves some hierarchies alone.
	movedUp := strings.HasPrefix(path.Join(h.root, r.cgroup), strings.TrimSuffix(cgroup, "/")+"/")
	return movedUp && p.partlyIn(r.container)
}

// moveBack returns the controllers in which it has moved processes back. After an error, the container
// still lacks limits.
func (r *running) moveBack(hierarchies []hierarchy) (controllers []string, failure error) {
	for _, h := range hierarchies {
		for _, p := range r.processes {
			if !r.displaced(p, h) {
				continue
			}
			err := move(p.pid, filepath.Join(h.dir, r.cgroup))
			switch {
			case err == nil:
				controllers = append(controllers, h.controller)
			case errors.Is(err, syscall.ESRCH): // The process has ended.
			case slices.Contains(required, h.controller):
				failure = err
			}
		}
	}
	return slices.Compact(controllers), failure
}

// move moves a process with its threads into the directory of a cgroup.
func move(pid int, dir string) error {
	file, err := os.OpenFile(filepath.Join(dir, procsFile), os.O_WRONLY, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return errors.New("another program has removed the cgroup " + dir)
	}
	if err != nil {
		return err
	}
	defer file.Close()
	_, err = file.WriteString(strconv.Itoa(pid))
	return err
}

// mostRounds limits the rounds of one restore. A process can fork before it is moved, so one is not enough.
const mostRounds = 5

// outcome is what restore did for a container that had lost limits.
type outcome struct {
	*running
	controllers []string // in which processes were moved back
	err         error    // why it still lacks limits
}

// restore moves the processes of containers back into their cgroups.
func restore(containers []container, hierarchies []hierarchy) (map[string]outcome, error) {
	byID := map[string]outcome{}
	for range mostRounds {
		all, err := readProcesses()
		if err != nil {
			return byID, err
		}
		moved := false
		for _, r := range findRunning(containers, all) {
			controllers, err := r.moveBack(hierarchies)
			moved = moved || len(controllers) > 0
			controllers = append(controllers, byID[r.id].controllers...)
			slices.Sort(controllers)
			delete(byID, r.id)
			if len(controllers) > 0 || err != nil {
				byID[r.id] = outcome{running: r, controllers: slices.Compact(controllers), err: err}
			}
		}
		if !moved {
			break
		}
	}
	return byID, nil
}
