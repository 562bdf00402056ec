package datastore

import (
	"crypto/rand"
	"encoding/json"
	"time"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/etcdutl/v3/snapshot"
	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
	"go.etcd.io/etcd/server/v3/storage/datadir"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"go.uber.org/zap"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/etcd"
)

// viewEtcd calls view with the database of this server's etcd member, unless that is missing,
// running or damaged. The start of the member reports damage.
func viewEtcd(paths config.Paths, view func(*bolt.Tx)) {
	defer func() { _ = recover() }() // bbolt panics for some damaged files
	db, err := bolt.Open(datadir.ToBackendFileName(paths.Etcd), 0o600, &bolt.Options{ReadOnly: true, Timeout: time.Second})
	if err != nil {
		return
	}
	defer db.Close()
	_ = db.View(func(tx *bolt.Tx) error { // fails only if db is closed
		view(tx)
		return nil
	})
}

// isLearner reports whether the member with a name is a learner, according to the data of this
// server's stopped member.
func isLearner(paths config.Paths, name string) (learner bool) {
	viewEtcd(paths, func(tx *bolt.Tx) {
		members := tx.Bucket(schema.Members.Name())
		if members == nil {
			return
		}
		c := members.Cursor()
		for id, text := c.First(); id != nil; id, text = c.Next() {
			var m membership.Member
			if json.Unmarshal(text, &m) == nil && m.Name == name {
				learner = m.IsLearner
			}
		}
	})
	return learner
}

// memberFrom creates the only member of a new cluster from the database file of another one. If the
// revision is raised, all earlier ones count as compacted.
func memberFrom(file string, m etcd.Inputs, raiseRevision uint64) error {
	return snapshot.NewV3(zap.NewNop()).Restore(snapshot.RestoreConfig{
		SnapshotPath: file, SkipHashCheck: true, OutputDataDir: m.Dir,
		Name: m.Name, PeerURLs: []string{m.PeerURL()}, InitialCluster: m.Name + "=" + m.PeerURL(), InitialClusterToken: rand.Text(),
		RevisionBump: raiseRevision, MarkCompacted: raiseRevision > 0,
	})
}
