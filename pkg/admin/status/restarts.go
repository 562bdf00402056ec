package status

import (
	"strings"

	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// Restart is a request of kelp node restart or kelp node reboot.
type Restart struct {
	Name    string `json:"name"`
	Action  string `json:"action"` // Restart or Reboot
	Phase   string `json:"phase"`
	Message string `json:"message,omitempty"`
	Gate    string `json:"gate,omitempty"` // what it has last seen of the applications
}

// printRestarts adds rows for the last request, and for the nodes that need a restart or a reboot.
func (c Cluster) printRestarts(t printable.Table) {
	if r := c.Restart; r.Name != "" {
		t.Row("node "+strings.ToLower(r.Action), strings.TrimSuffix(r.Name+": "+strings.ToLower(r.Phase)+": "+r.Message, ": "))
		printGate(t, r.Gate)
	}
	var restart, reboot []string
	for _, n := range c.Nodes {
		if len(n.NeedsRestart) > 0 {
			restart = append(restart, n.Name)
		}
		if n.NeedsReboot {
			reboot = append(reboot, n.Name)
		}
	}
	row := func(action string, nodes []string) {
		if len(nodes) > 0 {
			t.Row(action+" required", strings.Join(nodes, ", ")+": run kelp node "+action+" --all --if-required on a server")
		}
	}
	row("restart", restart)
	row("reboot", reboot)
}
