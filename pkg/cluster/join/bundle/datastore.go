package bundle

import (
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/cluster/token"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/pki"
)

// document contains the bundle that all servers on an external datastore share.
const document = "server-keys"

// shared is its content. The keys are encrypted with the secret of the server token, not with
// state.Store.Seal, because a server reads them before it has any keys.
type shared struct {
	Hash   string `json:"hash"` // of the CA, as in tokens
	Sealed []byte `json:"sealed"`
}

// errConflict reports that another server wrote its keys first.
var errConflict = errors.New("another server created the cluster at the same time")

// Share gives all servers on an external datastore the same keys. The first server creates them
// with create and writes them to the datastore. The others install them from there.
func Share(ctx context.Context, cfg config.Config, documents *state.Store, create func(context.Context) error) error {
	for {
		if err := share(ctx, cfg, documents, create); !errors.Is(err, errConflict) {
			return err
		}
	}
}

func share(ctx context.Context, cfg config.Config, documents *state.Store, create func(context.Context) error) error {
	stored, err := state.Get[shared](ctx, documents, document)
	if err != nil {
		return err
	}
	installed, err := Installed(cfg.Paths())
	switch {
	case err != nil:
		return err
	case stored.Hash == "":
		return publish(ctx, cfg, documents, installed, create)
	case !installed:
		return install(ctx, cfg, stored)
	}
	same, err := pki.IsClusterHash(cfg.Paths(), stored.Hash)
	if err == nil && !same {
		err = fmt.Errorf("the datastore contains another cluster, with CA hash %.12s…: set another data-dir for this server, or another database in datastore.endpoint", stored.Hash)
	}
	return err
}

// Stored returns the encrypted keys in an external datastore.
func Stored(ctx context.Context, documents *state.Store) ([]byte, error) {
	stored, err := state.Get[shared](ctx, documents, document)
	if err == nil && stored.Hash == "" {
		err = errors.New("the external datastore contains no cluster")
	}
	return stored.Sealed, err
}

// Reseal encrypts the keys in an external datastore with the current secret of the server token.
func Reseal(ctx context.Context, cfg config.Config, documents *state.Store) error {
	sealed, hash, err := SealWithServerToken(cfg.Paths())
	if err != nil {
		return err
	}
	return state.Put(ctx, documents, document, shared{hash, sealed})
}

// SealWithServerToken returns the keys of this server, encrypted with the secret of the cluster's
// server token, and the CA hash in that token.
func SealWithServerToken(p config.Paths) (sealed []byte, caHash string, err error) {
	path := p.TokenFile
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, "", fmt.Errorf("read the server token: %w", err)
	}
	t, err := token.Parse(string(text))
	if err != nil {
		return nil, "", fmt.Errorf("read the server token %s: %w", path, err)
	}
	sealed, err = Seal(p, t.Secret, nil)
	return sealed, t.Hash, err
}

// publish writes this server's keys to the datastore, after it has created those that are missing.
// It returns errConflict if another server has written some in the meantime.
func publish(ctx context.Context, cfg config.Config, documents *state.Store, installed bool, create func(context.Context) error) error {
	if err := create(ctx); err != nil {
		return err
	}
	sealed, hash, err := SealWithServerToken(cfg.Paths())
	if err != nil {
		return err
	}
	err = state.Update(ctx, documents, document, func(s *shared) error {
		if s.Hash != "" {
			return errConflict
		}
		*s = shared{hash, sealed}
		return nil
	})
	switch {
	case err == nil:
		log.G(ctx).Info("wrote the cluster's keys to the datastore, encrypted with the server token")
	case errors.Is(err, errConflict) && !installed: // no other machine has the new keys
		if err := Remove(cfg.Paths()); err != nil {
			return err
		}
	}
	return err
}

// install writes the keys in the datastore to this server.
func install(ctx context.Context, cfg config.Config, stored shared) error {
	t, configured, err := token.FromConfig(cfg)
	switch {
	case err != nil:
		return err
	case !configured:
		return errors.New("the datastore already contains a cluster: set token or tokenFile to its server token, which its servers store in " + cfg.Paths().TokenFile)
	case t.Hash != "" && t.Hash != stored.Hash:
		return fmt.Errorf("the datastore contains another cluster than the token's: it has CA hash %.12s…, the token %.12s…", stored.Hash, t.Hash)
	}
	keys, err := Open(stored.Sealed, t.Secret)
	if err != nil {
		return fmt.Errorf("%w: set token or tokenFile to the cluster's server token", err)
	}
	log.G(ctx).Info("installed the cluster's keys from the datastore")
	return keys.Install(cfg.Paths())
}
