package observe

import (
	"context"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/fanout"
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
	list := func(ctx context.Context, node string) (volumedir.Inventory, error) {
		switch {
		case node == cfg.Node.Name:
			return try(ctx, func() (volumedir.Inventory, error) {
				return volumedir.At(cfg.Paths().LocalStorage).InventoryOfNode(ctx)
			})
		case clientErr != nil:
			return volumedir.Inventory{}, clientErr
		}
		limited, cancel := context.WithTimeout(ctx, 2*dialTimeout)
		defer cancel()
		return ask(limited, node)
	}
	var asked []string
	for i := range nodes {
		n := &nodes[i]
		canBeAsked := nodefacts.Ready(n) && len(asked) < MaxNodes
		if n.Name == cfg.Node.Name || canBeAsked {
			asked = append(asked, n.Name)
		}
	}
	var found []Storage
	for _, a := range fanout.Ask(ctx, asked, 0, list) {
		s := Storage{Node: a.Machine, Inventory: a.Value}
		if a.Err != nil {
			s.Err = a.Err.Error()
		}
		found = append(found, s)
	}
	return found
}
