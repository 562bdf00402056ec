package freezer

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"time"
)

// guardScript is Release for a shell. It acts when its input ends, which also happens if kelp is killed,
// or after a time, in case kelp hangs. For that case, its wait for the lock is limited, too. Its arguments
// are the seconds, the value that thaws, the directory of the holds, and each pod's hold and control file.
const guardScript = `trap '' HUP INT TERM
timeout -s KILL "$1" cat; [ $? != 127 ] || read -r _
value=$2
exec 9<"$3"
timeout -s KILL 5 flock 9
shift 3
while [ $# -gt 0 ]; do
	alone=true
	for hold in "${1%@*}"@*; do [ "$hold" = "$1" ] || alone=false; done
	if $alone; then echo "$value" >"$2"; fi
	rm -f "$1"
	shift 2
done`

// Guard starts a process that releases the pods of a holder when kelp ends, or after a limit. Stop makes it
// do so at once, and waits for it.
func (f Freezer) Guard(h Holder, pods []Pod, limit time.Duration) (stop func(), _ error) {
	guard := exec.Command("/bin/sh", "-c", guardScript, "kelp-thaw", strconv.Itoa(int(limit.Seconds())), f.kernel.thaw, f.dir)
	for _, p := range pods {
		guard.Args = append(guard.Args, f.fileOf(p.uid, h), filepath.Join(p.cgroup, f.kernel.control))
	}
	guard.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	alive, err := guard.StdinPipe()
	if err == nil {
		err = guard.Start()
	}
	if err != nil {
		return nil, fmt.Errorf("start the process that thaws pods: %w", err)
	}
	return func() {
		_ = alive.Close()
		_ = guard.Wait() // the next start releases what is left
	}, nil
}
