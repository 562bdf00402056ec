package rotation

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/pki"
)

// Rotate replaces the cluster's CAs and shared keys and returns the new generation. It uses the
// given CAs by name and generates the others. All servers adopt them, including this one.
func Rotate(ctx context.Context, p config.Paths, documents *state.Store, given map[string]pki.Pair, now time.Time) (number int, err error) {
	return change(ctx, p, documents, pki.OldestSealingCipher, func(keys pki.SharedKeys) (pki.SharedKeys, error) { return keys.Rotate(given, now) })
}

// Distrust makes all servers trust only the newest CAs and keys. Before that, it re-encrypts the
// data in the datastore that old keys can decrypt.
func Distrust(ctx context.Context, p config.Paths, documents *state.Store) (number int, err error) {
	have, err := pki.ReadSharedKeys(p)
	if err != nil {
		return 0, err
	}
	if _, err := have.DistrustOld(); err != nil {
		return 0, err
	}
	if err := state.Reseal(ctx, documents); err != nil {
		return 0, err
	}
	return change(ctx, p, documents, pki.SealingCipher, pki.SharedKeys.DistrustOld)
}

// change stores the generation that next derives from this server's keys, encrypted with the given
// cipher. This server must be up to date.
func change(ctx context.Context, p config.Paths, documents *state.Store, with newCipher, next func(pki.SharedKeys) (pki.SharedKeys, error)) (number int, err error) {
	have, err := pki.ReadSharedKeys(p)
	if err != nil {
		return 0, err
	}
	err = state.Update(ctx, documents, document, func(stored *generation) error {
		if stored.Number != have.Generation {
			return fmt.Errorf("this server has CA generation %d, the cluster has %d: try again when kelp certificate rotate-ca --status shows that this server is up to date", have.Generation, stored.Number)
		}
		keys, err := next(have)
		if err != nil {
			return err
		}
		*stored, err = seal(p, keys, with)
		return err
	})
	return have.Generation + 1, err
}

// Status is the progress of a rotation.
type Status struct {
	Generation int           `json:"generation"` // of the cluster's CAs
	Servers    state.Servers `json:"servers"`    // by name: whether the server has adopted it
}

// StatusOf returns the progress of the named servers.
func StatusOf(ctx context.Context, documents *state.Store, servers []string) (Status, error) {
	stored, err := state.Get[generation](ctx, documents, document)
	if err != nil {
		return Status{}, err
	}
	progress, err := state.Applied(ctx, documents, document)
	if err != nil {
		return Status{}, err
	}
	s := Status{Generation: stored.Number, Servers: state.Servers{}}
	behind := progress.Behind(servers)
	for _, server := range servers {
		s.Servers[server] = stored.Number == 0 || !slices.Contains(behind, server)
	}
	return s, nil
}
