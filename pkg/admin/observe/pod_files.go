package observe

import (
	"context"
	"maps"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"

	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/internal/fanout"
	"github.com/kelp-project/kelp/pkg/node/podfiles"
)

// podFilesTimeout leaves a node the time to send what it has found.
const podFilesTimeout = podfiles.TimeLimit + time.Second

// PodFiles is what the nodes have found in their containers. Only the doctor asks for it.
type PodFiles struct {
	Pods map[types.UID]podfiles.Pod
	// Errs says by node why a ready node has not answered.
	Errs map[string]string
}

// readPodFiles takes from a node only what it says about its own pods.
func readPodFiles(ctx context.Context, e Evidence, into *Evidence) {
	byNode := map[string][]types.UID{}
	for i := range e.Cluster.Pods {
		p := &e.Cluster.Pods[i]
		byNode[p.Spec.NodeName] = append(byNode[p.Spec.NodeName], p.UID)
	}
	var nodes []string
	for _, n := range respondingNodes(e) {
		if len(byNode[n.Name]) > 0 {
			nodes = append(nodes, n.Name)
		}
	}
	found := PodFiles{Pods: map[types.UID]podfiles.Pod{}, Errs: map[string]string{}}
	for _, a := range fanout.Ask(ctx, nodes, podFilesTimeout, e.Client.PodInspector(e.Cluster.Nodes, int(e.Config.API.HTTPSPort))) {
		if a.Err != nil {
			found.Errs[a.Machine] = RequestCause(a.Err.Error())
			continue
		}
		for _, pod := range byNode[a.Machine] {
			found.Pods[pod] = a.Value[pod]
		}
	}
	into.PodFiles = found
}

// ForUser returns the evidence with the files of only those pods whose logs a user may read, because their
// names are text of applications, too. The empty user is root.
func (e Evidence) ForUser(ctx context.Context, user rest.ImpersonationConfig) Evidence {
	if user.UserName == "" || len(e.PodFiles.Pods) == 0 {
		return e
	}
	all := e.PodFiles.Pods
	e.PodFiles.Pods = map[types.UID]podfiles.Pod{}
	client, err := objects.ConnectAs(e.Config, user)
	if err != nil {
		return e
	}
	pods := e.PodsByNamespace()
	for _, a := range fanout.Ask(ctx, slices.Collect(maps.Keys(pods)), trafficTimeout, client.MayReadLogs) {
		if a.Err != nil || !a.Value {
			continue
		}
		for _, p := range pods[a.Machine] {
			e.PodFiles.Pods[p.UID] = all[p.UID]
		}
	}
	return e
}
