package observe

import (
	"context"
	"sync"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/admin/internal/reach"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/nodefacts"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
)

// Failover is what depends on each machine. The maps are by node.
type Failover struct {
	Pods    map[string][]PlacedPod
	Volumes map[string][]planning.Rescue
	// Silent are the machines that have stopped responding. Most servers have seen that of the dead ones.
	Silent, Dead map[string]bool
	Err          error
}

func observeFailover(ctx context.Context, cfg config.Config, c objects.Cluster) Failover {
	if len(c.Nodes) < 2 {
		return Failover{}
	}
	f := Failover{Pods: PlacePods(c), Silent: map[string]bool{}, Dead: map[string]bool{}}
	cluster, err := volumes.Open(cfg)
	if err != nil {
		return Failover{Err: err}
	}
	defer cluster.Close()
	var running sync.WaitGroup
	notReady := map[string]bool{}
	for i := range c.Nodes {
		notReady[c.Nodes[i].Name] = !nodefacts.Ready(&c.Nodes[i])
	}
	running.Go(func() {
		f.Volumes, f.Err = planning.For(cluster).Rescues(ctx, func(node string) bool { return notReady[node] }, volumes.Search{Timeout: dialTimeout})
	})
	survey, _ := reach.Survey(ctx, cfg, cluster.Documents) // without it, heartbeats show an outage
	for _, n := range c.Nodes {
		f.Silent[n.Name] = survey.Silent(n.Name)
		f.Dead[n.Name] = survey.Dead(n.Name)
	}
	running.Wait()
	return f
}

// SilentNodes returns the nodes that have stopped to answer the servers. Kubernetes notices that 40
// seconds later. It works only on a server.
func SilentNodes(ctx context.Context, cfg config.Config, nodes []corev1.Node) map[string]bool {
	if len(nodes) < 2 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	documents := state.Open(cfg)
	defer documents.Close()
	survey, _ := reach.Survey(ctx, cfg, documents) // without it, heartbeats show an outage
	silent := map[string]bool{}
	for _, n := range nodes {
		silent[n.Name] = survey.Silent(n.Name)
	}
	return silent
}
