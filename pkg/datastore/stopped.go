package datastore

import (
	"encoding/json"
	"time"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
	"go.etcd.io/etcd/server/v3/storage/datadir"
	"go.etcd.io/etcd/server/v3/storage/schema"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/etcd"
	"github.com/kelp-project/kelp/pkg/datastore/migrate"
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

// firstMember describes a member as the only one of a new cluster.
func firstMember(in etcd.Inputs) migrate.Member {
	return migrate.Member{Name: in.Name, PeerURL: in.PeerURL(), Dir: in.Dir}
}
