package save

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/internal/nodefacts"
)

// server is a server of the cluster that could keep snapshots.
type server struct {
	name, api string
	joined    time.Time
	runsPods  bool
	down      bool
}

// keepersOf returns the two servers that keep the snapshots of a cluster without a bucket or directory, or fewer.
// These are the oldest servers that can run pods and are not down, so that no third server gets a full copy of the
// volumes only because the leader has changed. A server that runs no pods may have a small disk.
func keepersOf(servers []server) []server {
	anyRunsPods := slices.ContainsFunc(servers, func(s server) bool { return s.runsPods })
	fit := slices.DeleteFunc(slices.Clone(servers), func(s server) bool {
		isOnlyWitness := anyRunsPods && !s.runsPods
		return s.down || isOnlyWitness
	})
	slices.SortFunc(fit, func(a, b server) int { return cmp.Or(a.joined.Compare(b.joined), cmp.Compare(a.name, b.name)) })
	return fit[:min(len(fit), 2)]
}

// markDown takes a server out of the choice.
func markDown(servers []server, name string) {
	for i := range servers {
		servers[i].down = servers[i].down || servers[i].name == name
	}
}

// hasPlace reports whether a person has chosen where the snapshots of this server go.
func (s Source) hasPlace() bool {
	return s.S3.Enabled() || s.Snapshots.Dir != "" || s.Snapshots.SharedDir != ""
}

// peersOf returns all servers if they share the snapshots among them, and otherwise none.
func peersOf(ctx context.Context, from Source) ([]server, error) {
	if from.hasPlace() {
		return nil, nil
	}
	return serversOf(ctx, from)
}

// serversOf returns the servers of a cluster that has several, and otherwise none.
func serversOf(ctx context.Context, from Source) ([]server, error) {
	ctx, cancel := context.WithTimeout(ctx, quorumTimeout)
	defer cancel()
	documents := from.Datastore.State()
	defer documents.Close()
	machines, err := registry.List(ctx, documents)
	if err != nil {
		return nil, err
	}
	var servers []server
	for _, m := range machines {
		if m.Role == registry.Server && m.State == registry.Joined && m.API != "" {
			servers = append(servers, server{name: m.Name, api: m.API, joined: m.Joined})
		}
	}
	if len(servers) < 2 {
		return nil, nil
	}
	kube, err := from.kube()
	if err != nil {
		return nil, err
	}
	for i, s := range servers {
		node, err := kube.CoreV1().Nodes().Get(ctx, s.name, metav1.GetOptions{})
		if apierrors.IsNotFound(err) { // a server without an agent
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("read Node %s: %w", s.name, err)
		}
		servers[i].runsPods = nodefacts.RunsPods(node)
		servers[i].down = s.name != from.Node && nodefacts.Unreachable(node)
	}
	return servers, nil
}
