package datastore

import (
	"context"
	"errors"
	"strings"
	"testing"

	bolt "go.etcd.io/bbolt"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/storage/datadir"
	"go.etcd.io/etcd/server/v3/storage/schema"
)

// raiseVersion writes what the next minor release of etcd writes when all members have it.
func raiseVersion(t *testing.T, m machine, otherMember bool) {
	t.Helper()
	db, err := bolt.Open(datadir.ToBackendFileName(m.paths.Etcd), 0o600, nil)
	if err != nil {
		t.Fatal(err)
	}
	err = db.Update(func(tx *bolt.Tx) error {
		if otherMember {
			return tx.Bucket(schema.Members.Name()).Put([]byte("2"), []byte(`{"id":2}`))
		}
		return errors.Join(
			tx.Bucket(schema.Meta.Name()).Put(schema.MetaStorageVersionName, []byte("3.99.0")),
			tx.Bucket(schema.Cluster.Name()).Put(schema.ClusterClusterVersionKeyName, []byte("3.99.0")))
	})
	if err := errors.Join(err, db.Close()); err != nil {
		t.Fatal(err)
	}
}

func TestOnlyMemberStartsAfterANewerEtcd(t *testing.T) {
	t.Parallel()
	m := newMachine(t)
	count := func(first func(context.Context, *clientv3.Client) error) (keys, revision int64) {
		t.Helper()
		if err := newEtcd(m.in, m.paths).WithClient(t.Context(), func(ctx context.Context, c *clientv3.Client) error {
			if err := first(ctx, c); err != nil {
				return err
			}
			res, err := c.Get(ctx, "/registry/things/", clientv3.WithPrefix(), clientv3.WithCountOnly())
			if err == nil {
				keys, revision = res.Count, res.Header.Revision
			}
			return err
		}); err != nil {
			t.Fatal(err)
		}
		return keys, revision
	}
	keys, revision := count(func(ctx context.Context, c *clientv3.Client) error {
		_, err := c.Put(ctx, "/registry/things/one", "value")
		return err
	})
	if found := NewerEtcdData(m.paths, EtcdVersion()); found != (EtcdData{}) {
		t.Fatalf("the data of this etcd is newer: %+v", found)
	}
	raiseVersion(t, m, false)
	if err := DowngradeEtcd(t.Context(), m.cfg); err != nil {
		t.Fatal(err)
	}
	if keysAfter, revisionAfter := count(func(context.Context, *clientv3.Client) error { return nil }); keysAfter != keys || revisionAfter <= revision {
		t.Errorf("%d keys at revision %d, were %d at %d", keysAfter, revisionAfter, keys, revision)
	}

	raiseVersion(t, m, false)
	raiseVersion(t, m, true)
	if err := DowngradeEtcd(t.Context(), m.cfg); err == nil || !strings.Contains(err.Error(), "run the newer kelp") {
		t.Errorf("a member of a larger cluster must not leave it: %v", err)
	}
}
