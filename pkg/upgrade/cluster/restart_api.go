package cluster

import (
	"fmt"
	"strings"
	"time"
)

// Action is what an Upgrade does instead of installing a version.
type Action string

// The actions.
const (
	Restart Action = "Restart" // kelp
	Reboot  Action = "Reboot"  // the machine
)

// States of a node during a restart or a reboot.
const (
	// Restarting takes the place of Running, on which a node of format 2 would start an upgrade.
	Restarting = "Restarting"
	// Skipped is the state of a node that needs no restart or reboot, with spec.ifRequired.
	Skipped = "Skipped"
)

// DefaultRestartTimeout is how long a node may take to be ready again. The firmware of a large
// machine needs several minutes.
const DefaultRestartTimeout = 15 * time.Minute

// noun returns upgrade, restart or reboot.
func (s Spec) noun() string {
	if s.Action == "" {
		return "upgrade"
	}
	return strings.ToLower(string(s.Action))
}

// activeState returns the state in which a node acts.
func (s Spec) activeState() string {
	if s.Action == "" {
		return Running
	}
	return Restarting
}

// firstState returns the state of a node whose turn begins.
func (s Spec) firstState() string {
	if s.Cordon || s.Drain {
		return Draining
	}
	return s.activeState()
}

// progress describes a node that is drained or restarted.
func (s Spec) progress(e NodeStatus) string {
	switch {
	case e.State != Draining:
		return s.noun() + "ing " + e.Name
	case e.Message != "":
		return "draining " + e.Name + ": " + e.Message
	}
	return "draining " + e.Name
}

// Summary says how many nodes were restarted or rebooted.
func (s Status) Summary(spec Spec) string {
	done := 0
	for _, n := range s.Nodes {
		if n.State == Done {
			done++
		}
	}
	return fmt.Sprintf("%sed %d of %d nodes", spec.noun(), done, len(s.Nodes))
}
