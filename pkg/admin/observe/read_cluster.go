package observe

import (
	"context"
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/admin/observe/references"
)

func readVolumes(ctx context.Context, e Evidence, found *Evidence) {
	found.Volumes = observeVolumes(ctx, e.Config, e.Scope)
}

func readSheet(ctx context.Context, e Evidence, found *Evidence) {
	found.LacksSheet = observeSheet(ctx, e.Config)
}

// readDNS sends queries that leave the cluster only for the doctor.
func readDNS(ctx context.Context, e Evidence, found *Evidence) {
	if e.Scope == ForDoctor {
		found.DNS = observeDNS(ctx, e.Config)
		return
	}
	found.DNS, _ = resolveClusterName(ctx, e.Config)
}

// nodesToAsk omits the nodes that are known to be down, unless the doctor needs to know how they fail.
func nodesToAsk(e Evidence) []corev1.Node {
	if e.Scope == ForDoctor {
		return e.Cluster.Nodes
	}
	return respondingNodes(e)
}

// readKubelets connects to them directly, through the pod network, and through the API server.
func readKubelets(ctx context.Context, e Evidence, found *Evidence) {
	var running sync.WaitGroup
	running.Go(func() { found.Connections = observeConnections(ctx, e.Config, nodesToAsk(e)) })
	if e.Server {
		found.Cluster.Tunnels = observeTunnels(ctx, e.Client, nodesToAsk(e))
	}
	running.Wait()
}

// readStorage lists the directories of the local volumes, and looks for the program that Longhorn needs.
func readStorage(ctx context.Context, e Evidence, found *Evidence) {
	if len(e.Cluster.Volumes) > 0 || e.Scope == ForDoctor {
		found.Storage = observeStorage(ctx, e.Config, e.Client, nodesToAsk(e))
	}
	found.LacksISCSI = before(ctx, lacksISCSI, false)
}

func readKeys(ctx context.Context, e Evidence, found *Evidence) {
	found.Cluster.Keys = e.Client.ReadKeys(ctx, references.Keyed(&e.Cluster))
}

// lacksKeys also reports an object that was not read, so that the first alert about a new pod has its cause.
func lacksKeys(e Evidence) bool {
	for _, name := range references.Keyed(&e.Cluster) {
		if _, wasRead := e.Cluster.Keys[name]; !wasRead {
			return true
		}
	}
	needed := slices.DeleteFunc(references.ToKeys(&e.Cluster), func(l references.Link) bool { return l.Optional })
	return len(references.Follow(&e.Cluster, needed)) > 0
}

func readPorts(ctx context.Context, e Evidence, found *Evidence) {
	c := withServices(ctx, e.Client, e.Cluster)
	found.OpenPorts = observeOpenPorts(e.Config, c, e.options.Firewall)
	found.HiddenListeners = observeHiddenListeners(c, e.Config.Node.Name)
}

func readUnready(ctx context.Context, e Evidence, found *Evidence) {
	var err error
	if found.Unready, err = e.Client.ListUnready(ctx); err != nil {
		found.UnreadyErr = err.Error()
	}
}
