package observe

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/admin/observe/references"
	"github.com/kelp-project/kelp/pkg/internal/nodefacts"
)

// Probe observes something that costs too much for each pass of the alerts. It needs the result of
// CollectSummary on a server, and returns a function that adds what it has found to such evidence.
type Probe func(context.Context, Evidence, objects.Client) (add func(*Evidence), err error)

// ProbeWrites tries the writes that the cluster depends on, and reads what can block them.
func ProbeWrites(ctx context.Context, e Evidence, client objects.Client) (func(*Evidence), error) {
	found := client.ListAdmission(ctx)
	writes := observeWrites(ctx, client, e.Cluster)
	return func(e *Evidence) {
		e.Writes = writes
		e.Cluster.Webhooks = found.Webhooks
		e.Cluster.APIServices = found.APIServices
		e.Cluster.Denied = found.Denied
	}, firstError(found)
}

// ProbeDNS resolves a name of the cluster. It sends no query that would leave the cluster.
func ProbeDNS(ctx context.Context, e Evidence, client objects.Client) (func(*Evidence), error) {
	found := client.ListDNS(ctx)
	dns, _ := resolveClusterName(ctx, e.Config)
	return func(e *Evidence) {
		e.DNS = dns
		e.Cluster.DNS = found.DNS
		e.Cluster.DNSSlices = found.DNSSlices
	}, firstError(found)
}

// ProbeNodes connects to the kubelets: directly, through the pod network and through the API server.
func ProbeNodes(ctx context.Context, e Evidence, client objects.Client) (func(*Evidence), error) {
	var connections []Connection
	var running sync.WaitGroup
	running.Go(func() { connections = observeConnections(ctx, e.Config, respondingNodes(e)) })
	tunnels := observeTunnels(ctx, client, respondingNodes(e))
	running.Wait()
	return func(e *Evidence) {
		e.Connections = connections
		e.Cluster.Tunnels = tunnels
	}, nil
}

// ProbeStorage lists the directories of the local volumes, and looks for the program that Longhorn needs.
func ProbeStorage(ctx context.Context, e Evidence, client objects.Client) (func(*Evidence), error) {
	var storage []Storage
	if len(e.Cluster.Volumes) > 0 {
		storage = observeStorage(ctx, e.Config, client, respondingNodes(e))
	}
	lacks := lacksISCSI()
	return func(e *Evidence) {
		e.Storage = storage
		e.LacksISCSI = lacks
	}, nil
}

// ProbeImages asks the servers for their copies of the imported images.
func ProbeImages(ctx context.Context, e Evidence, _ objects.Client) (func(*Evidence), error) {
	images := observeImages(ctx, e.Config)
	return func(e *Evidence) { e.Images = images }, nil
}

// ProbeKeys reads the keys of the ConfigMaps and Secrets that pods refer to.
func ProbeKeys(ctx context.Context, e Evidence, client objects.Client) (func(*Evidence), error) {
	keys := client.ReadKeys(ctx, references.Keyed(&e.Cluster))
	return func(e *Evidence) { e.Cluster.Keys = keys }, nil
}

// respondingNodes omits the nodes that are known to be down, for which a probe would only wait.
func respondingNodes(e Evidence) (list []corev1.Node) {
	for i := range e.Cluster.Nodes {
		if n := &e.Cluster.Nodes[i]; nodefacts.Ready(n) && !IsDown(e, n) {
			list = append(list, *n)
		}
	}
	return list
}

func firstError(c objects.Cluster) error {
	if len(c.Errs) == 0 {
		return nil
	}
	resource := slices.Min(slices.Collect(maps.Keys(c.Errs)))
	return errors.New("cannot list " + resource + ": " + RequestCause(c.Errs[resource]))
}
