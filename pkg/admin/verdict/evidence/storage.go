package evidence

import (
	"context"
	"sync"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/admin/internal/objects"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/nodefacts"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// Storage is what a node has in its directory for local volumes.
type Storage struct {
	Node string
	volumedir.Inventory
	Err string
}

// observeStorage lists the volumes of this node, and on a server those of all nodes that are ready.
func observeStorage(ctx context.Context, cfg config.Config, client objects.Client, nodes []corev1.Node) []Storage {
	ask, clientErr := client.VolumeLister(nodes, int(cfg.API.HTTPSPort))
	list := func(node string) (volumedir.Inventory, error) {
		switch {
		case node == cfg.Node.Name:
			return try(ctx, volumedir.At(cfg.Paths().LocalStorage).Inventory)
		case clientErr != nil:
			return volumedir.Inventory{}, clientErr
		}
		limited, cancel := context.WithTimeout(ctx, 2*dialTimeout)
		defer cancel()
		return ask(limited, node)
	}
	var found []Storage
	for i := range nodes {
		n := &nodes[i]
		canBeAsked := nodefacts.Ready(n) && len(found) < MaxNodes
		if n.Name == cfg.Node.Name || canBeAsked {
			found = append(found, Storage{Node: n.Name})
		}
	}
	var running sync.WaitGroup
	for i := range found {
		running.Go(func() {
			var err error
			if found[i].Inventory, err = list(found[i].Node); err != nil {
				found[i].Err = err.Error()
			}
		})
	}
	running.Wait()
	return found
}
