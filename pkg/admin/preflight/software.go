package preflight

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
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
	UFW       bool // enabled
}

// distributions are the processes of other Kubernetes distributions, with how to remove them.
var distributions = map[string]struct{ product, fix string }{
	"k3s-server": {"k3s", "k3s-killall.sh, then k3s-uninstall.sh"},
	"k3s-agent":  {"k3s", "k3s-killall.sh, then k3s-agent-uninstall.sh"},
	"k3s":        {"k3s", "k3s-killall.sh, then systemctl disable k3s"},
	"rke2":       {"RKE2", "rke2-killall.sh, then systemctl disable rke2-server rke2-agent"},
	"k0s":        {"k0s", "k0s stop, then k0s reset"},
	"kubelite":   {"MicroK8s", "microk8s stop, then snap disable microk8s"},
	"kubelet":    {"a kubelet", "systemctl disable --now kubelet"},
}

const firewalld = "firewalld"

// observeSoftware returns the known processes in this network namespace. Those in containers do not
// conflict.
func observeSoftware(proc, etc string) Software {
	var s Software
	own, _ := os.Readlink(filepath.Join(proc, "self", "ns", "net"))
	names, err := filepath.Glob(filepath.Join(proc, "[0-9]*", "comm"))
	if err != nil {
		return s // impossible: the pattern is constant
	}
	for _, path := range names {
		name := readText(path) // the process may have exited
		if _, known := distributions[name]; !known && name != firewalld {
			continue
		}
		dir := filepath.Dir(path)
		if net, err := os.Readlink(filepath.Join(dir, "ns", "net")); err != nil || net != own {
			continue
		}
		if pid, err := strconv.Atoi(filepath.Base(dir)); err == nil {
			s.Processes = append(s.Processes, Process{pid, name})
		}
	}
	settings := readText(etc, "ufw", "ufw.conf") // empty if ufw is not installed
	s.UFW = slices.Contains(strings.Fields(settings), "ENABLED=yes")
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

// checkSoftware reports other Kubernetes distributions and active firewalls.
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
	return append(found, checkFirewall(cfg, s)...)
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

func checkFirewall(cfg config.Config, s Software) []Finding {
	const check = "firewall"
	ranges := strings.Join(config.Texts(slices.Concat(cfg.Network.ClusterCIDRs, cfg.Network.ServiceCIDRs)), " and ")
	ports := fmt.Sprintf("%d/tcp, 10250/tcp", cfg.API.HTTPSPort)
	if cfg.Network.Backend == config.BackendVXLAN {
		ports += ", 8472/udp"
	}
	const text = " is active and may drop packets of pods and other nodes"
	switch {
	case slices.ContainsFunc(s.Processes, func(p Process) bool { return p.Name == firewalld }):
		return []Finding{warning(check, firewalld+text, fmt.Sprintf("trust %s (firewall-cmd --permanent --zone=trusted --add-source=RANGE for each), open %s between nodes, and firewall-cmd --reload; or systemctl disable --now firewalld", ranges, ports))}
	case s.UFW:
		return []Finding{warning(check, "ufw"+text, fmt.Sprintf("allow %s (ufw allow from RANGE to any, and ufw route allow from RANGE) and %s from the other nodes; or ufw disable", ranges, ports))}
	}
	return []Finding{good(check, "neither firewalld nor ufw is active")}
}
