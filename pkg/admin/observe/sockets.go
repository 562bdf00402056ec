package observe

import (
	"context"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"

	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/internal/fanout"
	"github.com/kelp-project/kelp/pkg/node/podsockets"
)

// PodSockets is what the node of a pod has said about its sockets.
type PodSockets struct {
	podsockets.Listening
	// Seen is set if the node knows the sockets. Unanswered is set if the node is silent, or has an older
	// release. Neither is set for a pod in a sandboxed runtime.
	Seen, Unanswered bool
}

// HasBackends reports whether a Service leads to ports of pods that it selects.
func HasBackends(s *corev1.Service) bool {
	selectsPods := len(s.Spec.Selector) > 0 && s.Spec.Type != corev1.ServiceTypeExternalName
	return selectsPods && len(s.Spec.Ports) > 0 && s.DeletionTimestamp == nil
}

// podsWithClients returns the ready pods behind all Services, and the running pods with a host port or with a
// probe that may be failing.
func podsWithClients(e Evidence) (list []*corev1.Pod) {
	pods := e.IndexPods()
	for i := range e.Cluster.Services {
		if s := &e.Cluster.Services[i]; HasBackends(s) {
			list = append(list, pods.ReadyPodsOf(s)...)
		}
	}
	unhealthy := map[types.UID]bool{}
	for i := range e.Cluster.Events {
		if v := &e.Cluster.Events[i]; v.Reason == "Unhealthy" {
			unhealthy[v.InvolvedObject.UID] = true
		}
	}
	for i := range e.Cluster.Pods {
		p := &e.Cluster.Pods[i]
		hasClient := unhealthy[p.UID] || !podutil.IsPodReady(p) || hasHostPort(p)
		if hasClient && p.Status.PodIP != "" && !podutil.IsPodTerminal(p) {
			list = append(list, p)
		}
	}
	return list
}

func hasHostPort(p *corev1.Pod) bool {
	for _, c := range p.Spec.Containers {
		for _, port := range c.Ports {
			if port.HostPort != 0 {
				return true
			}
		}
	}
	return false
}

// ObserveSockets asks the nodes of some pods on which sockets these listen. The result has an entry for each
// pod. It takes from a node only what it says about its own pods.
func ObserveSockets(ctx context.Context, e Evidence, client objects.Client, pods []*corev1.Pod) map[types.UID]PodSockets {
	return observeSockets(ctx, e, client, pods, trafficTimeout)
}

func observeSockets(ctx context.Context, e Evidence, client objects.Client, pods []*corev1.Pod, timeout time.Duration) map[types.UID]PodSockets {
	if len(pods) == 0 {
		return nil
	}
	byNode := map[string][]types.UID{}
	for _, p := range pods {
		byNode[p.Spec.NodeName] = append(byNode[p.Spec.NodeName], p.UID)
	}
	list, clientErr := client.SocketLister(e.Cluster.Nodes, int(e.Config.API.HTTPSPort))
	ask := func(ctx context.Context, node string) (map[types.UID]podsockets.Listening, error) {
		switch {
		case clientErr != nil:
			return nil, clientErr
		case e.Failover.Silent[node]: // there is no need to wait for it
			return nil, context.DeadlineExceeded
		}
		return list(ctx, node, byNode[node])
	}
	found := map[types.UID]PodSockets{}
	for _, a := range fanout.Ask(ctx, slices.Collect(maps.Keys(byNode)), timeout, ask) {
		for _, pod := range byNode[a.Machine] {
			listening, seen := a.Value[pod]
			found[pod] = PodSockets{Listening: listening, Seen: seen && a.Err == nil, Unanswered: a.Err != nil}
		}
	}
	return found
}
