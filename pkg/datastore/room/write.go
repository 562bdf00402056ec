package room

import (
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
)

// Write describes a request that changes a key, without its content.
type Write struct {
	Key     string
	Size    int64 // bytes of the new value
	Creates bool
	Deletes bool
}

// WriteOf returns the first change in a request of the etcd protocol. It reports whether there is one.
func WriteOf(request any) (Write, bool) {
	switch r := request.(type) {
	case *etcdserverpb.PutRequest:
		return Write{Key: string(r.Key), Size: int64(len(r.Value))}, true
	case *etcdserverpb.DeleteRangeRequest:
		return Write{Key: string(r.Key), Deletes: true}, true
	case *etcdserverpb.TxnRequest:
		for _, op := range r.Success {
			if put := op.GetRequestPut(); put != nil {
				return Write{Key: string(put.Key), Size: int64(len(put.Value)), Creates: slices.ContainsFunc(r.Compare, expectsNoKey)}, true
			}
			if deletion := op.GetRequestDeleteRange(); deletion != nil {
				return WriteOf(deletion)
			}
		}
	}
	return Write{}, false
}

func expectsNoKey(c *etcdserverpb.Compare) bool {
	return c.Result == etcdserverpb.Compare_EQUAL && c.Target != etcdserverpb.Compare_VALUE &&
		c.GetModRevision() == 0 && c.GetCreateRevision() == 0 && c.GetVersion() == 0
}

// Level says which writes a datastore accepts.
type Level int

// The levels, from a datastore with room to one without.
const (
	All          Level = iota
	SmallChanges       // scaling, finalizers, statuses and leases, but no new objects
	Deletions          // and compactions, which make room again
	Failing            // the disk rejects writes that were accepted
)

const (
	// smallChange is the size in bytes up to which an object can be changed while room is short.
	smallChange = 64 << 10
	// compactKey is what the API server writes before it deletes old revisions.
	compactKey = "compact_rev_key"
)

// vital are the prefixes of the keys that a server must be able to create, in order to start and to purge volumes.
var vital = []string{"/kelp/", "/registry/leases/", "/registry/masterleases/"}

// levelOf returns the level of a datastore that has left bytes of its room.
func levelOf(left, room int64) Level {
	switch {
	case left < room/8:
		return Deletions
	case left < room/2:
		return SmallChanges
	}
	return All
}

func (l Level) accepts(w Write) bool {
	switch {
	case l == All, w.Deletes, w.Key == compactKey:
		return true
	case l != SmallChanges:
		return false
	case slices.ContainsFunc(vital, func(prefix string) bool { return strings.HasPrefix(w.Key, prefix) }):
		return true
	}
	return !w.Creates && w.Size <= smallChange
}
