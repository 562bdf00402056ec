package backup

import (
	"context"
	"fmt"
	"path/filepath"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/cluster/join/bundle"
	"github.com/kelp-project/kelp/pkg/cluster/token"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
	"github.com/kelp-project/kelp/pkg/host/datadir"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/pki"
	"github.com/kelp-project/kelp/pkg/pki/format1"
	"github.com/kelp-project/kelp/pkg/version"
)

// serviceAccountKey is the name of that key in a bundle.
const serviceAccountKey = "service-account.key"

// sameAttempt is how long further starts of a new version save no snapshot of their own.
const sameAttempt = 24 * time.Hour

// previous is the version that wrote the data, and the format of its cluster state.
type previous struct {
	datadir.Stamp
	format int
}

// SaveForPrevious saves a snapshot that the previous version of kelp can restore, if this version
// has not been ready on this server yet. That is for upgrades that do not go through kelp upgrade,
// such as those of a package. The format is that of the cluster state.
func SaveForPrevious(ctx context.Context, cfg config.Config, format int) error {
	wrote, found, err := datadir.ReadVersion(cfg.Paths())
	if err != nil || !found || wrote.Version == version.Version {
		return err
	}
	dir := Dir(cfg.SnapshotDir())
	list, err := dir.List()
	if err != nil {
		return err
	}
	// A version that is never ready must not fill the disk with snapshots.
	marker := filepath.Join(cfg.Paths().Upgrade, "snapshot.json")
	var last struct{ Name, To string }
	if _, err := atomicfile.ReadJSON(marker, &last); err == nil && last.To == version.Version {
		for _, e := range list {
			if e.Name == last.Name && e.Kelp == wrote.Version && time.Since(e.Created) < sameAttempt {
				return nil
			}
		}
	}
	e, err := Save(ctx, cfg, Request{Name: BeforeUpgrade, Reason: BeforeUpgrade, Pinned: true, Dir: dir, previous: &previous{wrote, format}})
	if err != nil {
		return err
	}
	log.G(ctx).WithField("path", e.Location).WithField("version", wrote.Version).Info("saved snapshot of the data of the previous version")
	if err := atomicfile.MkdirAll(cfg.Paths().Upgrade, 0o700); err != nil {
		return fmt.Errorf("create upgrade directory: %w", err)
	}
	last.Name, last.To = e.Name, version.Version
	return atomicfile.WriteJSON(marker, last)
}

// adapt changes a snapshot so that the previous version, if there is one, accepts it.
func (p *previous) adapt(cfg config.Config, opts *snapshotfile.Options) error {
	if p == nil {
		return nil
	}
	opts.Metadata.Kelp, opts.Metadata.Kubernetes, opts.Number1 = p.Version, p.Kubernetes, p.format <= 2
	opts.Number3 = p.format == 3
	if p.format != 1 {
		return nil
	}
	t, _, err := token.FromConfig(config.Config{TokenFile: cfg.Paths().TokenFile})
	if err != nil {
		return err
	}
	keys, err := bundle.Open(opts.Seal.Keys, t.Secret)
	if err != nil {
		return err
	}
	for _, name := range format1.LaterKeys {
		delete(keys, name)
	}
	opts.Seal.MAC = nil
	opts.Seal.Keys, err = keys.Seal(t.Secret, nil)
	return err
}

// authenticateFormat1 returns the keys of a snapshot of format 1, with those that were added since.
// Only the keys are authenticated, by the token. They show whether a server with format 1 has
// encrypted them, so the MAC of a newer snapshot cannot simply be removed.
func authenticateFormat1(cfg config.Config, s *snapshotfile.Snapshot) (bundle.Keys, error) {
	keys, err := openKeys(cfg, s, "it has format 1, which has no authentication code, so kelp cannot detect whether its objects were modified; to restore it anyway")
	if err != nil {
		return nil, err
	}
	if len(keys.SealingKeys()) > 0 {
		return nil, s.Invalid("is not authentic: it claims to have format 1, but a newer kelp saved its keys")
	}
	serverCA := keys[pki.ServerCA+".crt"]
	if err := checkOwnCluster(cfg, s, serverCA); err != nil {
		return nil, err
	}
	derived, err := format1.DeriveKeys(keys[serviceAccountKey], serverCA)
	for name, content := range derived {
		keys[name] = content
	}
	return keys, err
}

// checkOwnCluster returns an error if this machine is a server of a cluster with another CA.
func checkOwnCluster(cfg config.Config, s *snapshotfile.Snapshot, serverCA []byte) error {
	if has, err := bundle.Installed(cfg.Paths()); err != nil || !has {
		return err
	}
	chain, err := pki.ParseChain(serverCA)
	if err != nil {
		return s.Invalid("has an invalid CA: %v", err)
	}
	if same, err := pki.IsClusterHash(cfg.Paths(), pki.CAHash(pki.FirstCA(chain))); err != nil || same {
		return err
	}
	own, err := pki.ClusterHash(cfg.Paths())
	if err != nil {
		return err
	}
	return errOtherCluster(cfg, s, own)
}
