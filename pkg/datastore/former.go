package datastore

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/storage/datadir"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/migrate"
)

// Dirs returns the directories with data that may exist nowhere else: that of the datastore, and those that
// a rejoin has moved aside. kelp has copied the data of the other backup directories to a snapshot or to
// the next datastore.
func Dirs(p config.Paths) ([]string, error) {
	if err := CheckReachable(p); err != nil {
		return nil, err
	}
	entries, err := os.ReadDir(filepath.Dir(p.Etcd))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("find datastore: %w", err)
	}
	var dirs []string
	for _, e := range entries {
		dir := filepath.Join(filepath.Dir(p.Etcd), e.Name())
		live, _, _ := strings.Cut(e.Name(), ".before-rejoin-")
		if live != filepath.Base(p.Etcd) && live != filepath.Base(p.SQLite) {
			continue
		}
		_, file := databaseIn(p, dir)
		found, err := exists(file)
		if err != nil {
			return nil, err
		}
		if found {
			dirs = append(dirs, dir)
		}
	}
	return dirs, nil
}

// databaseIn returns the kind and the database file of one of the Dirs.
func databaseIn(p config.Paths, dir string) (config.DatastoreKind, string) {
	if strings.HasPrefix(dir, p.Etcd) {
		return config.DatastoreEtcd, datadir.ToBackendFileName(dir)
	}
	return config.DatastoreSQLite, filepath.Join(dir, filepath.Base(p.SQLiteFile))
}

// ReadDir calls do with the data in one of the Dirs of a stopped server. Unlike ReadOffline, it works for an
// etcd member that its cluster has removed. It reads the entries that the member has applied.
func ReadDir(ctx context.Context, cfg config.Config, dir string, do func(context.Context, *Datastore, *clientv3.Client) error) error {
	kind, file := databaseIn(cfg.Paths(), dir)
	return readCopy(ctx, cfg, kind, func(b *builder) error {
		if kind == config.DatastoreEtcd {
			return migrate.FromFile(file, firstMember(b.member), 0)
		}
		return copyPrivate(b.paths.SQLite, dir)
	}, do)
}
