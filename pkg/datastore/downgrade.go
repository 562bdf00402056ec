package datastore

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/containerd/log"
	bolt "go.etcd.io/bbolt"
	etcdversion "go.etcd.io/etcd/api/v3/version"
	"go.etcd.io/etcd/server/v3/storage/datadir"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"golang.org/x/mod/semver"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/migrate"
	"github.com/kelp-project/kelp/pkg/host/fencing"
)

// EtcdVersion returns the version of the embedded etcd, such as 3.7.5.
func EtcdVersion() string { return etcdversion.Version }

// EtcdData describes the data of an etcd member.
type EtcdData struct {
	Version string // the minor release that the data requires, such as 3.8
	Members int
}

// NewerEtcdData describes the data of this server's member if a version of etcd is too old for it.
// Seconds after all members have a new minor release, etcd raises that version. The result is zero
// for all other data, and if the member is running or damaged: its start reports that.
func NewerEtcdData(paths config.Paths, than string) (found EtcdData) {
	own := semver.MajorMinor("v" + than)
	viewEtcd(paths, func(tx *bolt.Tx) {
		meta, cluster, members := tx.Bucket(schema.Meta.Name()), tx.Bucket(schema.Cluster.Name()), tx.Bucket(schema.Members.Name())
		if own == "" || meta == nil || cluster == nil || members == nil {
			return
		}
		for _, text := range [][]byte{meta.Get(schema.MetaStorageVersionName), cluster.Get(schema.ClusterClusterVersionKeyName)} {
			if v := semver.MajorMinor("v" + string(text)); semver.Compare(v, own) > 0 {
				found = EtcdData{Version: v[1:], Members: members.Stats().KeyN}
			}
		}
	})
	return found
}

// DowngradeEtcd rebuilds the data of the only etcd member if a newer minor release of etcd has
// written it, as after the rollback of an upgrade. The keys have the same form in all releases of
// etcd 3. The old data is kept in a backup directory.
func DowngradeEtcd(ctx context.Context, cfg config.Config) error {
	paths := cfg.Paths()
	stored := NewerEtcdData(paths, EtcdVersion())
	switch {
	case stored.Version == "":
		return nil
	case stored.Members > 1:
		return fmt.Errorf("the etcd cluster has version %s, and this kelp has etcd %s: run the newer kelp, or restore a snapshot from before the upgrade", stored.Version, EtcdVersion())
	}
	if err := rebuildEtcd(cfg); err != nil {
		return fmt.Errorf("downgrade data of etcd %s: %w; no data was changed", stored.Version, err)
	}
	last, err := fencing.Current(paths)
	if err != nil {
		return err
	}
	backups, err := Swap(cfg, config.DatastoreEtcd, last, "downgrade", time.Now())
	if err != nil {
		return err
	}
	log.G(ctx).WithField("version", stored.Version).WithField("path", strings.Join(backups, " ")).Warn("rebuilt the data of a newer etcd, the original is in the backup directories")
	return nil
}

// rebuildEtcd stages a new member with the keys of the current one.
func rebuildEtcd(cfg config.Config) error {
	paths := cfg.Paths()
	scratch, staged := paths.Etcd+".scratch", stagingPath(paths.Etcd)
	if err := errors.Join(os.RemoveAll(scratch), os.RemoveAll(staged)); err != nil {
		return err
	}
	defer os.RemoveAll(scratch)
	if err := copyPrivate(scratch, datadir.ToSnapDir(paths.Etcd)); err != nil {
		return err
	}
	file := filepath.Join(scratch, filepath.Base(datadir.ToBackendFileName(paths.Etcd)))
	db, err := bolt.Open(file, 0o600, nil)
	if err != nil {
		return err
	}
	err = db.Update(func(tx *bolt.Tx) error {
		own := semver.MajorMinor("v" + EtcdVersion())[1:] + ".0"
		return errors.Join(
			tx.Bucket(schema.Meta.Name()).Put(schema.MetaStorageVersionName, []byte(own)),
			tx.Bucket(schema.Cluster.Name()).Delete(schema.ClusterClusterVersionKeyName))
	})
	if err := errors.Join(err, db.Close()); err != nil {
		return err
	}
	m := EtcdInputs(cfg, paths)
	m.Dir = staged
	return migrate.FromFile(file, firstMember(m), revisionGap)
}
