package network

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/node/floating"
)

// judgeAddress gives a floating address its state, and an alert if it has no holder.
func judgeAddress(e observe.Evidence, a floating.Status) issue.Issue {
	f := issue.Has(issue.Address, nameOfAddress(a), issue.Ready)
	if a.Node != "" && a.MAC == "" {
		return f
	}
	f.Summary = "without a holder"
	f = f.Makes(issue.Failing, f.Summary)
	if a.MAC == "" && len(a.Claimants) > 0 { // this server may only be unable to see the holder
		return f
	}
	severity := health.Error
	if len(a.Services) > 0 { // a tenant can cause it, and must not stop the heartbeat
		severity = health.Warning
	}
	cause := "no machine has this floating address (" + a.Purpose() + ")"
	if a.MAC != "" {
		cause = "a foreign machine with the MAC address " + a.MAC + " uses this floating address (" + a.Purpose() + ")"
	} else if a.Problem != "" && hasServerWithoutNode(e) { // such a holder is no claimant
		severity = health.Warning
		cause = "this server knows no holder of this floating address (" + a.Purpose() + "), and cannot announce it: " + a.Problem
	}
	return f.Raise(issue.AddressUnheld, severity, cause, "kelp doctor")
}

func nameOfAddress(a floating.Status) objects.Name {
	return objects.Name{Kind: "FloatingAddress", Name: fmt.Sprint(a.Address)}
}

func hasServerWithoutNode(e observe.Evidence) bool {
	return slices.ContainsFunc(e.Machines.List, func(m observe.Machine) bool {
		return m.Server && !slices.ContainsFunc(e.Cluster.Nodes, func(n corev1.Node) bool { return n.Name == m.Name })
	})
}
