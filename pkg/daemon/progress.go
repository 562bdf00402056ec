package daemon

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/process"
	"github.com/kelp-project/kelp/pkg/supervisor"
)

// requiredComponents are the components without which no pod can be created and run. An agent has
// only the kubelet.
var requiredComponents = []string{names.APIServer, names.Kubelet, names.NodeRole, names.DefaultServiceAccount}

// progress reports the start to systemd. The start is complete when the node is ready, or when a
// component of the node has failed: that must not stop the control plane.
type progress struct {
	onReady func()      // called once, when the start is complete
	strict  bool        // call onReady only if nothing has failed
	alive   func() bool // whether the process makes progress

	called   bool // onReady
	notified bool // systemd
	status   string
}

// update is called by the supervisor after each change, and every second during the start.
func (p *progress) update(snap supervisor.Snapshot) {
	if !p.called && nodeReady(snap, !p.strict) {
		p.called = true
		p.onReady()
	}
	if !p.notified && nodeReady(snap, true) {
		p.notified = true
		process.NotifyReady()
	}
	status := statusLine(snap)
	text := fmt.Sprintf("%s (%s)", status, time.Since(snap.Started).Round(100*time.Millisecond))
	switch {
	case !p.notified && p.alive():
		process.NotifyWaiting(text, process.MoreTime)
	case status != p.status:
		process.NotifyStatus(text)
	}
	p.status = status
}

// statusLine returns the status for systemctl status.
func statusLine(snap supervisor.Snapshot) string {
	for _, c := range snap.Components {
		if c.State == supervisor.Failing {
			reason, _, _ := strings.Cut(c.LastError, "\n")
			return "running without " + c.Name + ": " + reason
		}
	}
	if pending := snap.Pending(); pending != "" {
		return "waiting for " + pending
	}
	return "ready"
}

// nodeReady reports whether the required components are ready. With ignoreFailed it ignores those
// that have failed.
func nodeReady(snap supervisor.Snapshot, ignoreFailed bool) bool {
	return !slices.ContainsFunc(snap.Components, func(c supervisor.Status) bool {
		return slices.Contains(requiredComponents, c.Name) && !c.OK() && !(ignoreFailed && c.Stuck)
	})
}
