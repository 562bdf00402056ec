package deletions

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/cluster/join/bundle"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/pki"
)

const partialSuffix = ".partial"

// write writes and verifies the file of a snapshot, and returns its size.
func (d dir) write(ctx context.Context, name string, content *selection, m snapshotfile.Metadata) (int64, error) {
	paths := content.history.paths
	seal, err := backup.SealWithoutKeys(paths)
	if err != nil {
		return 0, err
	}
	m.CAHash, err = pki.ClusterHash(paths)
	if err != nil {
		return 0, err
	}
	if err := d.keepKeys(paths); err != nil {
		return 0, err
	}
	partial := d.file(name) + partialSuffix
	f, err := os.OpenFile(partial, os.O_CREATE|os.O_TRUNC|os.O_WRONLY, 0o600)
	if err != nil {
		return 0, fmt.Errorf("create snapshot: %w", err)
	}
	defer os.Remove(partial)
	pages := func(take func(int64, []*mvccpb.KeyValue) error) error { return content.pages(ctx, take) }
	_, err = snapshotfile.WritePages(f, pages, snapshotfile.Options{Metadata: m, Seal: seal, Compress: true, Small: true})
	if err == nil {
		err = f.Sync()
	}
	if err := errors.Join(err, f.Close()); err != nil {
		return 0, fmt.Errorf("write snapshot: %w", err)
	}
	if _, err := snapshotfile.OpenContext(ctx, partial, snapshotfile.Passphrases(seal.Passphrase)); err != nil {
		return 0, fmt.Errorf("verify snapshot: %w", err)
	}
	info, err := os.Stat(partial)
	if err != nil {
		return 0, fmt.Errorf("get size of snapshot: %w", err)
	}
	// The description syncs the directory.
	if err := os.Rename(partial, d.file(name)); err != nil {
		return 0, fmt.Errorf("rename snapshot: %w", err)
	}
	return info.Size(), nil
}

// keepKeys stores the cluster's keys once for all snapshots, where the keyring looks for them. Inside each file, they
// would be larger than its objects, and cost ten times its CPU time. Only the token opens them, which is necessary
// on another machine, after the old CAs were distrusted, and if the server has lost its keys.
func (d dir) keepKeys(p config.Paths) error {
	caHash, err := pki.ClusterHash(p)
	if err != nil {
		return err
	}
	version, err := backup.KeysVersion(p)
	if err != nil {
		return err
	}
	file := filepath.Join(d.path(backup.KeysDir), backup.KeysName(caHash, version[:16]))
	if atomicfile.Exists(file) {
		return nil
	}
	sealed, _, err := bundle.SealWithServerToken(p)
	if err != nil {
		return err
	}
	if err := atomicfile.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		return err
	}
	return atomicfile.Write(file, sealed, 0o600)
}
