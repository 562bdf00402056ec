package preflight

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/kelp-project/kelp/pkg/config"
)

// Process is a process on the host.
type Process struct {
	PID  int
	Name string
}

// Software describes programs that may conflict with kelp.
type Software struct {
	Processes []Process
}

// stopK3s is the advice for a machine with k3s. Its uninstaller deletes the datastore and all volumes
// without a question, and the export needs a k3s that runs.
const stopK3s = "to take its applications and volumes along, first follow docs/migrate.md; to only stop it and keep its data: systemctl disable "

// distributions are the processes of other Kubernetes distributions, with how to stop them. No advice
// deletes their data.
var distributions = map[string]struct{ product, fix string }{
	"k3s-server": {"k3s", stopK3s + "k3s, then k3s-killall.sh"},
	"k3s-agent":  {"k3s", stopK3s + "k3s-agent, then k3s-killall.sh"},
	"k3s":        {"k3s", stopK3s + "k3s, then k3s-killall.sh"},
	"rke2":       {"RKE2", "rke2-killall.sh, then systemctl disable rke2-server rke2-agent"},
	"k0s":        {"k0s", "k0s stop, then systemctl disable k0scontroller k0sworker, and reboot; that keeps its data"},
	"kubelite":   {"MicroK8s", "microk8s stop, then snap disable microk8s"},
	"kubelet":    {"a kubelet", "systemctl disable --now kubelet"},
}

// observeSoftware returns the known processes in this network namespace. Those in containers do not
// conflict.
func observeSoftware(proc string) Software {
	var s Software
	own, _ := os.Readlink(filepath.Join(proc, "self", "ns", "net"))
	for _, p := range processes(proc) {
		name, _ := p.Comm() // the process may have exited
		if _, known := distributions[name]; !known {
			continue
		}
		if net, err := os.Readlink(filepath.Join(proc, strconv.Itoa(p.PID), "ns", "net")); err == nil && net == own {
			s.Processes = append(s.Processes, Process{p.PID, name})
		}
	}
	return s
}

// inUse reports whether a process listens on a unix socket.
func inUse(socket string) bool {
	conn, err := net.DialTimeout("unix", socket, time.Second)
	if err == nil {
		_ = conn.Close()
	}
	return err == nil
}

// checkSoftware reports other Kubernetes distributions.
func checkSoftware(cfg config.Config, s Software) []Finding {
	const check = "other software"
	var found []Finding
	reported := map[string]bool{}
	for _, p := range s.Processes {
		k, known := distributions[p.Name]
		if known && !reported[k.product] {
			reported[k.product] = true
			found = append(found, failure(check, fmt.Sprintf("%s is running (process %d) and conflicts with kelp over ports, %s and the network", k.product, p.PID, cfg.Paths().KubeletRoot), k.fix))
		}
	}
	if len(found) == 0 {
		found = append(found, good(check, "no other Kubernetes distribution is running"))
	}
	return found
}

// checkSocket reports another process on containerd's socket. Call it only while kelp is not
// running.
func checkSocket(cfg config.Config, inUse bool) []Finding {
	if !inUse {
		return nil
	}
	socket := cfg.Paths().ContainerdSocket
	return []Finding{failure("other software", "another process listens on "+socket+", which containerd needs", "find it with ss -xlp, and stop it")}
}
