package secretsencryption

import (
	"context"
	"slices"

	"github.com/kelp-project/kelp/pkg/cluster/state"
)

// Import makes a State of an earlier format the cluster's. Open returns the secret of one of its
// keys. Keys that the cluster has already are kept, because Secrets may be encrypted with them.
func Import(ctx context.Context, documents *state.Store, from State, open func(Key) ([]byte, error)) error {
	var keys []Key
	for _, k := range from.Keys {
		secret, err := open(k)
		if err != nil {
			return err
		}
		if k.Sealed, err = documents.Seal(document, k.Name, secret); err != nil {
			return err
		}
		keys = append(keys, k)
	}
	return state.Update(ctx, documents, document, func(s *State) error {
		others := slices.DeleteFunc(s.Keys, func(have Key) bool {
			return slices.ContainsFunc(keys, func(k Key) bool { return k.Name == have.Name })
		})
		*s = State{Stage: from.Stage, Write: from.Write, Next: from.Next, Keys: slices.Concat(keys, others)}
		return nil
	})
}
