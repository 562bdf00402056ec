package cluster

import (
	"fmt"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/apis"
)

// DefaultRestartTimeout is how long a node may take to be ready again. The firmware of a large
// machine needs several minutes.
const DefaultRestartTimeout = 15 * time.Minute

// noun returns upgrade, restart or reboot.
func noun(s apis.UpgradeSpec) string {
	if s.Action == "" {
		return "upgrade"
	}
	return strings.ToLower(string(s.Action))
}

// activeState returns the state in which a node acts.
func activeState(s apis.UpgradeSpec) string {
	if s.Action == "" {
		return apis.Running
	}
	return apis.Restarting
}

// firstState returns the state of a node whose turn begins.
func firstState(s apis.UpgradeSpec) string {
	if s.Cordon || s.Drain {
		return apis.Draining
	}
	return activeState(s)
}

// progressOf describes a node that is drained or restarted.
func progressOf(s apis.UpgradeSpec, e apis.UpgradeNode) string {
	switch {
	case e.State != apis.Draining:
		return noun(s) + "ing " + e.Name
	case e.Message != "":
		return "draining " + e.Name + ": " + e.Message
	}
	return "draining " + e.Name
}

// Summary says how many nodes were restarted or rebooted.
func Summary(s apis.UpgradeStatus, spec apis.UpgradeSpec) string {
	done := 0
	for _, n := range s.Nodes {
		if n.State == apis.Done {
			done++
		}
	}
	return fmt.Sprintf("%sed %d of %d nodes", noun(spec), done, len(s.Nodes))
}
