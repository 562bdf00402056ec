package cluster

import (
	"context"

	"github.com/containerd/log"
	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
)

// messages are the log messages about an Upgrade.
type messages struct {
	states       map[string]string // of a node
	done, failed string
}

var (
	upgradeMessages = messages{
		states: map[string]string{
			apis.Draining: "draining node", apis.Running: "upgrading node", apis.Done: "upgraded node", apis.Failed: "node upgrade failed",
			apis.TakingBack: "taking upgrade of node back", apis.TakenBack: "took upgrade of node back",
		},
		done: "upgraded cluster", failed: "cluster upgrade failed",
	}
	restartMessages = messages{
		states: map[string]string{apis.Draining: "draining node", apis.Restarting: "restarting node", apis.Done: "restarted node", apis.Failed: "node restart failed"},
		done:   "restarted nodes", failed: "restart of nodes failed",
	}
)

// report logs the changes, and records the end of the upgrade as an event.
func (l *Controller) report(ctx context.Context, c clients, u apis.Upgrade, next apis.UpgradeStatus) {
	texts, entry := upgradeMessages, log.G(ctx).WithField("version", u.Spec.Version)
	event := kubeclient.Event{
		Object:    corev1.ObjectReference{APIVersion: apis.Kelp.String(), Kind: apis.UpgradeKind, Name: u.Name, UID: u.UID},
		Component: "upgrades", Node: l.opts.Node, Reason: "Upgraded", Message: "all nodes run kelp " + u.Spec.Version,
	}
	failedReason := "UpgradeFailed"
	if action := string(u.Spec.Action); action != "" {
		texts, entry = restartMessages, log.G(ctx).WithField("name", u.Name)
		event.Reason, event.Message, failedReason = action+"ed", Summary(next, u.Spec), action+"Failed"
	}
	if g := next.Gate; g != nil && g.Message != gateMessage(u.Status) {
		entry.WithField("output", g.Message).Info("checked applications")
	}
	before := map[string]string{}
	for _, n := range u.Status.Nodes {
		before[n.Name] = n.State
	}
	for _, n := range next.Nodes {
		switch text := texts.states[n.State]; {
		case text == "" || before[n.Name] == n.State:
		case n.State == apis.Failed:
			entry.WithField("node", n.Name).WithField("reason", n.Message).Warn(text)
		default:
			entry.WithField("node", n.Name).Info(text)
		}
	}
	switch next.Phase {
	case u.Status.Phase:
		return
	case apis.Done:
		entry.Info(texts.done)
	case apis.Failed:
		entry.WithField("reason", next.Message).Error(texts.failed)
		event.Warning, event.Reason, event.Message = true, failedReason, next.Message
	default:
		return
	}
	kubeclient.Record(ctx, c.Kube, event)
}
