package datastore

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"

	"github.com/containerd/log"
	"github.com/sirupsen/logrus"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/storage/datadir"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/etcd"
	"github.com/kelp-project/kelp/pkg/datastore/etcdfile"
	"github.com/kelp-project/kelp/pkg/datastore/kine"
	"github.com/kelp-project/kelp/pkg/datastore/migrate"
	"github.com/kelp-project/kelp/pkg/internal/freeport"
	"github.com/kelp-project/kelp/pkg/internal/records"
	"github.com/kelp-project/kelp/pkg/pki"
)

// revisionGap is added to the newest known revision when a datastore is restored. It must exceed
// the number of writes since the snapshot, as recommended for etcd restores, so that revisions
// never go back for clients.
const revisionGap = 1_000_000_000

// Content is the content of a datastore to build.
type Content struct {
	Revision int64 // at least that of the newest key
	Keys     records.Keys
}

// Build writes a datastore next to the live one, starts it and verifies its content. It returns the
// revision of the new datastore. The live datastore must be stopped; it remains unchanged until
// Swap.
func Build(ctx context.Context, cfg config.Config, kind config.DatastoreKind, c Content) (revision int64, err error) {
	b := builder{kind: kind, paths: cfg.Paths()}
	b.paths.SQLite, b.paths.Etcd = stagingPath(b.paths.SQLite), stagingPath(b.paths.Etcd)
	b.paths.SQLiteFile = filepath.Join(b.paths.SQLite, filepath.Base(b.paths.SQLiteFile))
	b.member = EtcdInputs(cfg, b.paths)
	return c.Revision + revisionGap, b.build(ctx, c)
}

// stagingPath returns where a datastore is built before it is swapped in.
func stagingPath(dir string) string { return dir + ".new" }

// BuildScratch builds and verifies a datastore in a scratch directory, and removes it. The live
// datastore may be running.
func BuildScratch(ctx context.Context, cfg config.Config, kind config.DatastoreKind, c Content, scratch string) error {
	b, release, err := scratchBuilder(cfg, kind, scratch)
	if err != nil {
		return err
	}
	defer release()
	return errors.Join(b.build(ctx, c), os.RemoveAll(b.paths.SQLite), os.RemoveAll(b.paths.Etcd))
}

// scratchBuilder returns a builder for a scratch directory with ports of its own. They are reserved
// until release is called: etcd starts much later, when a connection could have taken a free one.
func scratchBuilder(cfg config.Config, kind config.DatastoreKind, scratch string) (b builder, release func(), err error) {
	b = builder{kind: kind, paths: cfg.Paths()}
	b.paths.SQLite, b.paths.Etcd = filepath.Join(scratch, "sqlite"), filepath.Join(scratch, "etcd")
	b.paths.SQLiteFile = filepath.Join(b.paths.SQLite, "state.db")
	b.paths.RunDir = scratch
	b.paths.KineSocket = filepath.Join(scratch, "kine.sock")
	b.member = EtcdInputs(cfg, b.paths)
	b.member.Address, b.member.User, b.member.ExposeMetrics = netip.Addr{}, nil, false
	client, releaseClient, err := freeport.Reserve()
	if err != nil {
		return b, nil, err
	}
	peer, releasePeer, err := freeport.Reserve()
	if err != nil {
		releaseClient()
		return b, nil, err
	}
	b.member.ClientPort, b.member.PeerPort = client, peer
	return b, func() { releaseClient(); releasePeer() }, nil
}

// ReadOffline calls do with the data on the disk of a server that is stopped. It reads a copy of
// the etcd data, which works without the other members. The copy contains all committed entries,
// and possibly some that were not committed. That of a learner contains those that it has applied.
func ReadOffline(ctx context.Context, cfg config.Config, do func(context.Context, *Datastore, *clientv3.Client) error) error {
	kind := Kind(cfg)
	if kind != config.DatastoreEtcd {
		d := New(cfg)
		return d.WithClient(ctx, func(ctx context.Context, client *clientv3.Client) error { return do(ctx, d, client) })
	}
	return readCopy(ctx, cfg, kind, func(b *builder) error {
		if isLearner(cfg.Paths(), cfg.Node.Name) { // etcd panics if ForceNew leaves no voter
			return migrate.FromFile(datadir.ToBackendFileName(cfg.Paths().Etcd), firstMember(b.member), 0)
		}
		b.member.ForceNew = true
		return copyPrivate(b.paths.Etcd, cfg.Paths().Etcd)
	}, do)
}

// ReadEtcdFile calls do with the data in a file of etcdctl snapshot save. The server may be running.
func ReadEtcdFile(ctx context.Context, cfg config.Config, file string, do func(context.Context, *Datastore, *clientv3.Client) error) error {
	return readCopy(ctx, cfg, config.DatastoreEtcd, func(b *builder) error {
		unpacked := b.paths.Etcd + ".db"
		if err := etcdfile.Unpack(file, unpacked); err != nil {
			return err
		}
		return errors.Join(migrate.FromFile(unpacked, firstMember(b.member), 0), os.Remove(unpacked))
	}, do)
}

// readCopy calls do with a datastore in a scratch directory, to which fill has copied the data.
func readCopy(ctx context.Context, cfg config.Config, kind config.DatastoreKind, fill func(*builder) error, do func(context.Context, *Datastore, *clientv3.Client) error) error {
	scratch := cfg.Paths().Etcd + ".copy"
	if err := errors.Join(os.RemoveAll(scratch), os.MkdirAll(scratch, 0o700)); err != nil {
		return fmt.Errorf("create directory for a copy of the %s data: %w", kind, err)
	}
	defer os.RemoveAll(scratch)
	b, release, err := scratchBuilder(cfg, kind, scratch)
	if err != nil {
		return err
	}
	defer release()
	if err := fill(&b); err != nil {
		return fmt.Errorf("copy %s data: %w", kind, err)
	}
	d := newSQLite(b.paths)
	if kind == config.DatastoreEtcd {
		// The copy must not connect to the other members. With another CA for peers it cannot.
		b.member.Peer.CA = pki.CAFiles(cfg.Paths(), pki.ServerCA).Cert
		d = newEtcd(b.member, b.paths)
	}
	return d.WithClient(errorsOnly(ctx), func(ctx context.Context, client *clientv3.Client) error { return do(ctx, d, client) })
}

// copyPrivate copies a directory and makes the copy accessible for root only.
func copyPrivate(to, from string) error {
	if err := os.CopyFS(to, os.DirFS(from)); err != nil {
		return err
	}
	return filepath.WalkDir(to, func(path string, entry os.DirEntry, err error) error {
		if err != nil || !entry.IsDir() {
			return err
		}
		return os.Chmod(path, 0o700)
	})
}

// errorsOnly returns a context whose logger drops everything below level error.
func errorsOnly(ctx context.Context) context.Context {
	from := log.G(ctx)
	logger := logrus.New()
	logger.SetOutput(from.Logger.Out)
	logger.SetFormatter(from.Logger.Formatter)
	logger.SetLevel(min(logrus.ErrorLevel, from.Logger.GetLevel()))
	return log.WithLogger(ctx, logger.WithFields(from.Data))
}

type builder struct {
	kind   config.DatastoreKind
	paths  config.Paths
	member etcd.Inputs
}

func (b builder) build(ctx context.Context, c Content) error {
	scratch := b.paths.Etcd + ".scratch"
	for _, dir := range []string{b.paths.SQLite, b.paths.Etcd, scratch} {
		if err := os.RemoveAll(dir); err != nil {
			return fmt.Errorf("remove files of an earlier attempt: %w", err)
		}
	}
	defer os.RemoveAll(scratch)
	d, revision := newSQLite(b.paths), c.Revision+revisionGap
	var err error
	if b.kind == config.DatastoreEtcd {
		d = newEtcd(b.member, b.paths)
		err = migrate.Write(revision, c.Keys, firstMember(b.member), scratch)
	} else {
		err = kine.Fill(ctx, kine.Options{File: b.paths.SQLiteFile, Socket: b.paths.KineSocket}, revision, c.Keys)
	}
	if err != nil {
		return fmt.Errorf("write datastore: %w", err)
	}
	if err := d.WithClient(errorsOnly(ctx), func(ctx context.Context, client *clientv3.Client) error {
		return records.CompareWith(ctx, d.Source(client), revision, c.Keys)
	}); err != nil {
		return fmt.Errorf("verify new datastore: %w", err)
	}
	return nil
}
