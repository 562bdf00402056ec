package volumes

import (
	"context"

	"github.com/kelp-project/kelp/pkg/cluster/state"
)

// Transferring returns the nodes from or to which a volume is being moved or restored. They have its
// data, although no PersistentVolume may name them.
func Transferring(ctx context.Context, documents *state.Store) ([]string, error) {
	all, err := state.List[operation](ctx, documents, operationsDir)
	var nodes []string
	for _, op := range all {
		if op.active() && op.Transfer != nil {
			nodes = append(nodes, op.Transfer.Source, op.Transfer.Target)
		}
	}
	return nodes, err
}
