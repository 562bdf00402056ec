package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/cluster/join/bundle"
	"github.com/kelp-project/kelp/pkg/cluster/token"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/pki"
)

// keyCopy is a copy of a cluster's keys, which is encrypted with the server token of its time.
type keyCopy struct {
	place string
	read  func() ([]byte, error)
}

// The reasons why no copy of the keys can be used.
var (
	errNoCopy      = errors.New("this server has no snapshot, which would contain them")
	errOtherToken  = errors.New("the server token on this machine opens none of its snapshots")
	errKeysDiffer  = errors.New("its snapshots have the keys of another cluster, or keys that were distrusted since")
	errTokenIsGone = errors.New("the server token, which opens their copy in a snapshot, is missing too")
)

// RecoverKeys gives a stopped server the CAs and keys back that it has lost. It takes them from a snapshot, or
// from an external datastore, after it has verified that they decrypt the datastore. It changes no data, and
// replaces no file. If it fails, the error wraps a pki.MissingKeysError.
func RecoverKeys(ctx context.Context, cfg config.Config) error {
	paths := cfg.Paths()
	missing := pki.CheckKeys(paths)
	if missing == nil {
		return nil
	}
	keys, place, err := findKeys(ctx, cfg)
	if err == nil {
		err = keys.WriteMissing(paths)
	}
	if err != nil {
		return hint.Wrap(fmt.Errorf("%w; kelp creates no new keys, and cannot get them back: %v", missing, err), keysHint(paths, err))
	}
	log.G(ctx).WithField("path", paths.TLS).WithField("name", place).Warn("restored missing CAs and keys, the datastore is unchanged")
	return nil
}

// keysHint returns the ways to get the keys back after an error of findKeys.
func keysHint(p config.Paths, cause error) string {
	copyBack := fmt.Sprintf("copy the missing files to %s from another server or a backup of this machine", p.TLS)
	switch {
	case errors.Is(cause, errOtherToken), errors.Is(cause, errTokenIsGone):
		return fmt.Sprintf("%s, or write the server token from the time of a snapshot to %s; then start kelp, which keeps all data", copyBack, p.TokenFile)
	case errors.Is(cause, errNoCopy), errors.Is(cause, errKeysDiffer):
		return fmt.Sprintf("%s, or copy the cluster's newest snapshot to %s; then start kelp, which keeps all data", copyBack, p.Snapshots)
	}
	return fmt.Sprintf("correct the cause, or %s; if the datastore is damaged too, move %s away and run: kelp snapshot restore --token-file=%s SNAPSHOT",
		copyBack, p.TLS, p.TokenFile)
}

// findKeys returns the current keys of the datastore, and the place of the copy that has led to them.
func findKeys(ctx context.Context, cfg config.Config) (_ pki.SharedKeys, place string, _ error) {
	tokens := serverTokens(cfg)
	if len(tokens) == 0 {
		return pki.SharedKeys{}, "", errTokenIsGone
	}
	copies, listErr := keyCopies(ctx, cfg)
	cause := errNoCopy
	var tried []string // the sealing keys of the copies that do not fit
	for _, c := range copies {
		if ctx.Err() != nil {
			return pki.SharedKeys{}, "", ctx.Err()
		}
		sealed, err := c.read()
		if err != nil {
			log.G(ctx).WithError(err).WithField("path", c.place).Warn("failed to read copy of the keys")
			continue
		}
		for _, t := range tokens {
			opened, err := bundle.Open(sealed, t.Secret)
			if err != nil || slices.Contains(tried, string(opened.SealingKeys())) {
				continue
			}
			keys, err := currentKeys(ctx, cfg, opened.Shared(), t.Hash)
			if !errors.Is(err, errKeysDiffer) {
				return keys, c.place, err
			}
			tried = append(tried, string(opened.SealingKeys()))
		}
		cause = errOtherToken
	}
	if listErr != nil {
		return pki.SharedKeys{}, "", listErr
	}
	if len(tried) > 0 {
		cause = errKeysDiffer
	}
	return pki.SharedKeys{}, "", cause
}

// serverTokens returns the token in the data directory, and the configured one.
func serverTokens(cfg config.Config) (tokens []token.Token) {
	for _, source := range []config.Config{{TokenFile: cfg.Paths().TokenFile}, cfg} {
		t, found, err := token.ServerFromConfig(source)
		if err == nil && found {
			tokens = append(tokens, t)
		}
	}
	return tokens
}

// keyCopies lists the copies that this server can reach, the most recent first. After an error, the list
// is incomplete.
func keyCopies(ctx context.Context, cfg config.Config) (copies []keyCopy, err error) {
	if datastore.Kind(cfg) == config.DatastoreExternal {
		sealed, err := externalKeys(ctx, cfg)
		if err != nil {
			return nil, err
		}
		return []keyCopy{{"the external datastore", func() ([]byte, error) { return sealed, nil }}}, nil
	}
	owner := store.OwnerOf(cfg).Located()
	snapshots, err := owner.List()
	copies = copiesNextTo(owner.Paths.DeletedObjects)
	if err == nil {
		copies = append(copies, copiesNextTo(string(owner.Dir))...)
	}
	if own := store.Dir(owner.Paths.Snapshots); !owner.Shares() && owner.Dir != own {
		more, _ := own.List() // a user copies a snapshot there on the advice of keysHint
		snapshots = append(more, snapshots...)
	}
	for _, e := range slices.Backward(snapshots) {
		copies = append(copies, copyInSnapshot(e.Location))
	}
	if last, restored, _ := lastRecord(cfg.Paths()); restored && atomicfile.Exists(last.File) { // the start reports a damaged record
		copies = append(copies, copyInSnapshot(last.File))
	}
	return copies, err
}

// copiesNextTo returns the copies that a directory has beside its snapshots.
func copiesNextTo(dir string) (copies []keyCopy) {
	files, _ := os.ReadDir(filepath.Join(dir, backup.KeysDir)) // not each directory has it
	for _, f := range files {
		file := filepath.Join(dir, backup.KeysDir, f.Name())
		copies = append(copies, keyCopy{file, func() ([]byte, error) { return backup.ReadRegular(file, backup.MaxKeysFile) }})
	}
	return copies
}

// copyInSnapshot reads only the start of a snapshot, so the rest may be damaged.
func copyInSnapshot(file string) keyCopy {
	return keyCopy{file, func() (sealed []byte, _ error) {
		enough := errors.New("the keys were read")
		_, err := snapshotfile.Open(file, func(header *snapshotfile.Snapshot) ([]string, error) {
			sealed = header.Sealed
			return nil, enough
		})
		if sealed != nil {
			return sealed, nil
		}
		return nil, cmp.Or(err, errors.New("the snapshot has an old format"))
	}}
}
