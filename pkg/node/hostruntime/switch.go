package hostruntime

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/kelp-project/kelp/pkg/config"
)

// record returns the file with the socket of the host's runtime that has the pods of this node.
// kelp-killall.sh reads and removes it, and so a reboot or that script allows a switch.
func record(p config.Paths) string { return filepath.Join(p.RunDir, "runtime-socket") }

// Recorded returns the socket of the host's runtime that has the pods of this node, or "".
func Recorded(p config.Paths) string {
	socket, _ := os.ReadFile(record(p))
	return string(socket)
}

// SocketInUse returns the socket of the runtime that has the pods of this node, or else the configured one.
func SocketInUse(p config.Paths) string {
	if socket := Recorded(p); socket != "" {
		return socket
	}
	tasks, _ := os.ReadDir(filepath.Join(p.ContainerdState, "io.containerd.runtime.v2.task", "k8s.io"))
	if len(tasks) > 0 {
		return filepath.Join(p.ContainerdState, "containerd.sock")
	}
	return p.ContainerdSocket
}

// CheckSwitch returns an error if another runtime than the configured one has pods of this node. The
// kubelet would start them a second time, on the same volumes.
func CheckSwitch(p config.Paths) error {
	used := SocketInUse(p)
	if resolve(used) == resolve(p.ContainerdSocket) {
		return nil
	}
	return fmt.Errorf("containerd.endpoint has changed, but the runtime at %s still has the pods of this node: run kelp-killall.sh, then start kelp", used)
}

// resolve gives a socket the same name below /run and /var/run.
func resolve(socket string) string {
	if dir, err := filepath.EvalSymlinks(filepath.Dir(socket)); err == nil {
		return filepath.Join(dir, filepath.Base(socket))
	}
	return socket
}
