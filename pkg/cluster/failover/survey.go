package failover

import (
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/internal/peer"
)

// Survey is what the servers tell a command about the machines.
type Survey struct{ all reports }

// AskServers asks the servers among the machines. One that is unreachable has no opinion.
func AskServers(ctx context.Context, client peer.Client, machines []registry.Machine) Survey {
	servers := slices.DeleteFunc(slices.Clone(machines), func(m registry.Machine) bool {
		return m.Role != registry.Server || m.State == registry.Evicted
	})
	return Survey{reportsOf(ctx, client, servers)}
}

// Reached reports whether any server reaches a machine.
func (s Survey) Reached(node string) bool {
	return slices.ContainsFunc(s.all, func(r report) bool { return r.Machines[node].reached() })
}

// Silent reports whether a server has seen a machine fall silent, and none reaches it.
func (s Survey) Silent(node string) bool { return s.all.anySilent(node) && !s.Reached(node) }

// Dead reports whether enough servers have seen that for the leader to replace pods.
func (s Survey) Dead(node string) bool { return s.all.agreeOnLoss(node) }

// FitsElsewhere reports whether the labels and taints of another node admit a pod.
func FitsElsewhere(pod *corev1.Pod, nodes []*corev1.Node) bool {
	return slices.ContainsFunc(nodes, func(n *corev1.Node) bool { return couldTake(n, pod) })
}
