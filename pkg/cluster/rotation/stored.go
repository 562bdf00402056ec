package rotation

import (
	"context"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/pki"
)

// Stored returns the newest CAs and keys in the datastore, which the sealing keys at p must decrypt. It
// reports false if the cluster has never rotated its CAs.
func Stored(ctx context.Context, p config.Paths, documents *state.Store) (keys pki.SharedKeys, found bool, err error) {
	stored, err := state.Get[generation](ctx, documents, document)
	if err != nil || stored.Number == 0 {
		return keys, false, err
	}
	keys, err = stored.open(p)
	return keys, true, err
}
