package observe

import (
	"context"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"

	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/admin/observe/references"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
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
	pods := e.Graph()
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

// readSockets asks about the pods of the Services that get a verdict. The doctor asks about all pods with clients.
func readSockets(ctx context.Context, e Evidence, found *Evidence) {
	if e.Scope == ForDoctor {
		found.Sockets = observeSockets(ctx, e, e.Client, podsWithClients(e), podFilesTimeout) // it waits that long anyway
		return
	}
	var pods []*corev1.Pod
	index := e.Graph()
	for _, s := range JudgedServices(e) {
		pods = append(pods, index.ReadyPodsOf(s)...)
	}
	found.Sockets = observeSockets(ctx, e, e.Client, pods, trafficTimeout)
}

// lacksSockets reports whether a pod of such a Service was not asked, or all of its pods refuse it.
func lacksSockets(e Evidence) bool {
	index := e.Graph()
	for _, s := range JudgedServices(e) {
		ready := index.ReadyPodsOf(s)
		isClosed := len(ready) > 0
		for _, p := range ready {
			if _, wasAsked := e.Sockets[p.UID]; !wasAsked {
				return true
			}
			for _, port := range s.Spec.Ports {
				isClosed = isClosed && e.ComparePort(TargetOf(s, port, p)).Refuses
			}
		}
		if isClosed {
			return true
		}
	}
	return false
}

// JudgedServices returns the Services that clients outside the cluster use, and those that the pods of a
// site name in their variables. The verdict of a site covers its backends and the gateway.
func JudgedServices(e Evidence) (list []*corev1.Service) {
	pods := e.Graph()
	needed := sets.New[string]()
	for _, w := range e.Cluster.Websites {
		for _, b := range w.Backends {
			if len(b.Endpoints) == 0 {
				continue
			}
			if p := pods.Pod(b.Namespace, b.Endpoints[0].Pod); p != nil {
				needed.Insert(references.NamedServices(p)...)
			}
		}
	}
	for i := range e.Cluster.Services {
		s := &e.Cluster.Services[i]
		isPublic := s.Spec.Type == corev1.ServiceTypeLoadBalancer || s.Spec.Type == corev1.ServiceTypeNodePort
		isWanted := isPublic || needed.Has(s.Namespace+"/"+s.Name)
		if isWanted && HasBackends(s) && s.Namespace != routing.Namespace {
			list = append(list, s)
		}
	}
	return list
}
