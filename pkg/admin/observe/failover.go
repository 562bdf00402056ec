package observe

import (
	"context"

	"github.com/kelp-project/kelp/pkg/admin/internal/reach"
	"github.com/kelp-project/kelp/pkg/cluster/state"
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

// readReach finds the nodes that have stopped to answer the servers. Kubernetes notices that 40 seconds later.
func readReach(ctx context.Context, e Evidence, found *Evidence) {
	if len(e.Cluster.Nodes) < 2 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	documents := state.Open(e.Config)
	defer documents.Close()
	survey, _ := reach.Survey(ctx, e.Config, documents) // without it, heartbeats show an outage
	found.Failover = Failover{Silent: map[string]bool{}, Dead: map[string]bool{}}
	for _, n := range e.Cluster.Nodes {
		found.Failover.Silent[n.Name] = survey.Silent(n.Name)
		found.Failover.Dead[n.Name] = survey.Dead(n.Name)
	}
}

func readFailover(ctx context.Context, e Evidence, found *Evidence) {
	if len(e.Cluster.Nodes) < 2 {
		return
	}
	cluster, err := volumes.Open(e.Config)
	if err != nil {
		found.Failover.Err = err
		return
	}
	defer cluster.Close()
	notReady := map[string]bool{}
	for i := range e.Cluster.Nodes {
		notReady[e.Cluster.Nodes[i].Name] = !nodefacts.Ready(&e.Cluster.Nodes[i])
	}
	found.Failover.Pods = PlacePods(e.Cluster)
	isDown := func(node string) bool { return notReady[node] }
	found.Failover.Volumes, found.Failover.Err = planning.For(cluster).Rescues(ctx, isDown, volumes.Search{Timeout: dialTimeout})
}
