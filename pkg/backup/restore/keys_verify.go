package restore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/containerd/log"
	"github.com/sirupsen/logrus"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/cluster/join/bundle"
	"github.com/kelp-project/kelp/pkg/cluster/rotation"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/pki"
)

// currentKeys returns the keys that the datastore of a stopped server needs, given those of an earlier
// time. It returns errKeysDiffer if they do not lead there. CaHash is that of the server token, or "".
func currentKeys(ctx context.Context, cfg config.Config, earlier pki.SharedKeys, caHash string) (pki.SharedKeys, error) {
	keys := earlier
	if datastore.HasData(cfg) || datastore.Kind(cfg) == config.DatastoreExternal { // otherwise the other servers have the data
		err := readWithoutKeys(ctx, cfg, func(ctx context.Context, scratch config.Paths, documents *state.Store) (err error) {
			keys, err = followRotations(ctx, scratch, documents, earlier)
			return err
		})
		if err != nil {
			return keys, err
		}
	}
	remaining, err := os.ReadFile(pki.CAFiles(cfg.Paths(), pki.ServerCA).Key)
	hasOtherCA := err == nil && !bytes.Equal(remaining, keys.Pairs[pki.ServerCA].Key)
	hasOtherToken := caHash != "" && !keys.BelongTo(caHash)
	if hasOtherCA || hasOtherToken {
		return keys, errKeysDiffer
	}
	return keys, nil
}

// followRotations returns the newest keys in the datastore, or the earlier keys if there was no rotation.
// These must decrypt all of the cluster state. The store reads its sealing keys from scratch.
func followRotations(ctx context.Context, scratch config.Paths, documents *state.Store, earlier pki.SharedKeys) (pki.SharedKeys, error) {
	// A datastore that does not respond says nothing against the keys.
	if _, err := state.Get[struct{}](ctx, documents, "settings"); err != nil {
		return earlier, err
	}
	if err := atomicfile.Write(pki.SealingFile(scratch), earlier.Sealing, 0o600); err != nil {
		return earlier, err
	}
	keys, rotated, err := rotation.Stored(ctx, scratch, documents)
	if err != nil {
		return earlier, errKeysDiffer
	}
	if !rotated {
		keys = earlier
	}
	if err := atomicfile.Write(pki.SealingFile(scratch), keys.Sealing, 0o600); err != nil {
		return earlier, err
	}
	if _, err := state.CheckSealed(ctx, documents); err != nil {
		return earlier, errKeysDiffer
	}
	return keys, nil
}

// stateReader reads the cluster state. The store decrypts with the sealing keys below scratch.
type stateReader func(ctx context.Context, scratch config.Paths, documents *state.Store) error

// readWithoutKeys reads the cluster state of a stopped server that lacks its keys. It starts a copy of a local
// datastore in a scratch directory, where etcd gets certificates that nothing else trusts.
func readWithoutKeys(ctx context.Context, cfg config.Config, read stateReader) error {
	paths := cfg.Paths()
	dir := filepath.Join(filepath.Dir(paths.TLS), "probe")
	scratch := cfg
	scratch.DataDir = dir
	scratch.Kubeconfig.Path = filepath.Join(dir, "kubeconfig.yaml")
	if err := os.RemoveAll(scratch.DataDir); err != nil {
		return fmt.Errorf("remove scratch directory: %w", err)
	}
	defer os.RemoveAll(scratch.DataDir)
	quiet := log.WithLogger(ctx, logrus.NewEntry(&logrus.Logger{Out: io.Discard})) // or the log would report new certificates
	if err := pki.New(scratch).Ensure(quiet); err != nil {
		return fmt.Errorf("prepare scratch directory: %w", err)
	}
	use := func(ctx context.Context, ds *datastore.Datastore, _ *clientv3.Client) error {
		documents := state.OpenAt(scratch, ds)
		defer documents.Close()
		return read(ctx, scratch.Paths(), documents)
	}
	err := readDatastore(ctx, cfg, scratch, use)
	if err != nil && !errors.Is(err, errKeysDiffer) {
		return fmt.Errorf("read datastore: %w", err)
	}
	return err
}

func readDatastore(ctx context.Context, cfg, scratch config.Config, use backup.Reader) error {
	switch datastore.Kind(cfg) {
	case config.DatastoreExternal:
		return datastore.ReadOffline(ctx, cfg, use)
	case config.DatastoreEtcd:
		if !datastore.NeedsMove(cfg) {
			link := scratch.Paths().Etcd // ReadDir takes only that directory for one of etcd
			if err := os.MkdirAll(filepath.Dir(link), 0o700); err != nil {
				return err
			}
			if err := os.Symlink(cfg.Paths().Etcd, link); err != nil {
				return err
			}
			return datastore.ReadDir(ctx, scratch, link, use)
		}
	}
	return datastore.ReadDir(ctx, scratch, cfg.Paths().SQLite, use)
}

// externalKeys returns the copy of the keys in an external datastore.
func externalKeys(ctx context.Context, cfg config.Config) (sealed []byte, _ error) {
	err := readWithoutKeys(ctx, cfg, func(ctx context.Context, _ config.Paths, documents *state.Store) (err error) {
		sealed, err = bundle.Stored(ctx, documents)
		return err
	})
	return sealed, err
}
