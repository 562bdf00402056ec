package migrate

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/etcdutl/v3/snapshot"
	"go.etcd.io/etcd/server/v3/lease/leasepb"
	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.etcd.io/etcd/server/v3/storage/mvcc"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"

	"github.com/kelp-project/kelp/pkg/internal/records"
)

// Member is the first member of the new cluster.
type Member struct {
	Name    string
	PeerURL string
	Dir     string // the data directory, which must be empty or missing
}

// batch is how many keys are written before a commit. Uncommitted keys are in memory.
const batch = 1000

// Write creates the data directory of a member with the keys, at a revision greater than the given
// one, which must be at least that of the newest key. The scratch directory needs as much disk
// space as the data.
func Write(revision int64, keys records.Keys, m Member, scratch string) error {
	if err := os.MkdirAll(scratch, 0o700); err != nil {
		return fmt.Errorf("create scratch directory: %w", err)
	}
	file := filepath.Join(scratch, "keys.db")
	if err := os.RemoveAll(file); err != nil {
		return fmt.Errorf("clear scratch directory: %w", err)
	}
	defer os.Remove(file)
	last, err := writeFile(keys, file)
	if err != nil {
		return err
	}
	// A higher revision ends watches from before, so that clients list again.
	return FromFile(file, m, uint64(revision-last)+1)
}

// FromFile creates the data directory of a member from the database file of another one. If the revision
// is raised, all earlier ones count as compacted.
func FromFile(file string, m Member, raiseRevision uint64) error {
	return snapshot.NewV3(zap.NewNop()).Restore(snapshot.RestoreConfig{
		SnapshotPath: file, SkipHashCheck: true,
		Name: m.Name, OutputDataDir: m.Dir, PeerURLs: []string{m.PeerURL}, InitialCluster: m.Name + "=" + m.PeerURL,
		// Otherwise the IDs of cluster and member depend on the address only, and members of the
		// old cluster would accept this one as the member they know.
		InitialClusterToken: rand.Text(),
		RevisionBump:        raiseRevision, MarkCompacted: raiseRevision > 0,
	})
}

// writeFile writes the keys as records of etcd's storage. It returns the highest revision.
func writeFile(keys records.Keys, file string) (last int64, err error) {
	db := backend.NewDefaultBackend(zap.NewNop(), file)
	tx := db.BatchTx()
	tx.LockOutsideApply()
	tx.UnsafeCreateBucket(schema.Key)
	tx.UnsafeCreateBucket(schema.Lease)
	schema.UnsafeCreateMetaBucket(tx)
	leases, inTransaction := map[int64]bool{}, map[int64]int64{}
	written := 0
	for kv, reading := range keys {
		if err = reading; err != nil {
			break
		}
		if written++; written%batch == 0 {
			tx.Unlock()
			db.ForceCommit()
			tx.LockOutsideApply()
		}
		record := proto.CloneOf(kv)
		record.Version = max(record.Version, 1) // kine has no versions
		if err = put(tx, record, inTransaction[kv.ModRevision]); err != nil {
			break
		}
		inTransaction[kv.ModRevision]++
		last = max(last, kv.ModRevision)
		// In kine the ID of a lease is its duration in seconds.
		if kv.Lease != 0 && !leases[kv.Lease] {
			leases[kv.Lease] = true
			schema.MustUnsafePutLease(tx, &leasepb.Lease{ID: kv.Lease, TTL: kv.Lease, RemainingTTL: kv.Lease})
		}
	}
	tx.Unlock()
	db.ForceCommit()
	if closing := db.Close(); err == nil && closing != nil {
		err = fmt.Errorf("close %s: %w", file, closing)
	}
	return last, err
}

// put writes one record. Keys of the same transaction share a revision and differ by their position
// in it.
func put(tx backend.BatchTx, kv *mvccpb.KeyValue, position int64) error {
	value, err := proto.Marshal(kv)
	if err != nil {
		return fmt.Errorf("encode key %q: %w", kv.Key, err)
	}
	key := mvcc.RevToBytes(mvcc.Revision{Main: kv.ModRevision, Sub: position}, mvcc.NewRevBytes())
	tx.UnsafePut(schema.Key, key, value)
	return nil
}
