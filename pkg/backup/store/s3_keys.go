package store

import (
	"bytes"
	"cmp"
	"context"
	"path"
	"path/filepath"
	"strings"

	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/cluster/join/bundle"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// putKeys stores the cluster's keys, encrypted with the current server token.
func putKeys(ctx context.Context, f folder, p config.Paths) error {
	sealed, caHash, err := bundle.SealWithServerToken(p)
	if err != nil {
		return err
	}
	epoch, err := fencing.Current(p)
	if err != nil {
		return err
	}
	return f.putCounted(ctx, path.Join(backup.KeysDir, backup.KeysName(caHash, epoch.ID)), bytes.NewReader(sealed), int64(len(sealed)), nil)
}

// downloadKeys copies the files of putKeys to where a Keyring looks for them.
func (b *Bucket) downloadKeys(ctx context.Context, caHash string, to Dir) error {
	all, err := b.objects(ctx, backup.KeysDir)
	for name := range all {
		if !strings.HasPrefix(name, caHash) || !filepath.IsLocal(name) {
			continue
		}
		sealed, err := b.read(ctx, path.Join(backup.KeysDir, name), backup.MaxKeysFile)
		if err != nil {
			return err
		}
		dir := to.Path(backup.KeysDir)
		if err := cmp.Or(atomicfile.MkdirAll(dir, 0o700), atomicfile.Write(filepath.Join(dir, name), sealed, 0o600)); err != nil {
			return err
		}
	}
	return err
}
