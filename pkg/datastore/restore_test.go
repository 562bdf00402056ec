package datastore

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/records"
)

// scribble creates, changes and deletes random keys until ctx ends.
func scribble(ctx context.Context, client *clientv3.Client, random *rand.Rand, done func()) error {
	for i := 0; ctx.Err() == nil; i++ {
		key := fmt.Sprintf("/registry/things/%d", random.IntN(300))
		value := bytes.Repeat([]byte{byte(random.Uint32())}, random.IntN(4000))
		if i%100 == 0 {
			value = bytes.Repeat([]byte{byte(i)}, 1_400_000) // about the maximum size
		}
		res, err := client.Get(ctx, key)
		if err == nil {
			at, op := int64(0), clientv3.OpPut(key, string(value))
			if len(res.Kvs) > 0 {
				at = res.Kvs[0].ModRevision
			}
			if at != 0 && random.IntN(4) == 0 {
				op = clientv3.OpDelete(key)
			}
			_, err = client.Txn(ctx).If(clientv3.Compare(clientv3.ModRevision(key), "=", at)).Then(op).Else(clientv3.OpGet(key)).Commit()
		}
		if err != nil && ctx.Err() == nil {
			return err
		}
		if i == 500 {
			done()
		}
	}
	return nil
}

// take writes to a datastore and takes a snapshot at the same time. It returns the snapshot and the
// content of the datastore at its revision.
func take(t *testing.T, m machine, d *Datastore, file string, compress bool) (*snapshotfile.Snapshot, map[string]string) {
	t.Helper()
	seed := uint64(time.Now().UnixNano())
	t.Logf("seed %d", seed)
	want := map[string]string{}
	if err := d.WithClient(t.Context(), func(ctx context.Context, client *clientv3.Client) error {
		if err := fill(ctx, client); err != nil {
			return err
		}
		writing, stop := context.WithCancel(ctx)
		defer stop()
		warm, ended := make(chan struct{}), make(chan error, 1)
		go func() {
			ended <- scribble(writing, client, rand.New(rand.NewPCG(seed, 0)), func() { close(warm) })
		}()
		<-warm
		f, err := os.Create(file)
		if err != nil {
			return err
		}
		sum, err := snapshotfile.Write(ctx, f, d.Source(client), snapshotfile.Options{
			Metadata: snapshotfile.Metadata{Cluster: "c", Node: m.cfg.Node.Name, Reason: "test", Created: time.Now()},
			Seal:     snapshotfile.Seal{Keys: []byte("sealed"), Passphrase: "key", MAC: func(sum string) ([]byte, error) { return []byte(sum), nil }},
			Compress: compress,
		})
		stop()
		if err := errors.Join(err, f.Close(), <-ended); err != nil {
			return err
		}
		res, err := client.Get(ctx, "/", clientv3.WithRange(clientv3.GetPrefixRangeEnd("/")), clientv3.WithRev(sum.Revision))
		if err != nil {
			return err
		}
		for _, kv := range res.Kvs {
			if string(kv.Key) != "/registry/health" {
				want[string(kv.Key)] = string(kv.Value)
			}
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	s, err := snapshotfile.Open(file, snapshotfile.Passphrases("key"))
	if err != nil {
		t.Fatal(err)
	}
	if s.Summary.Keys != len(want) || string(s.Sealed) != "sealed" || s.Node != "one" {
		t.Errorf("the snapshot has %d keys, want %d, and %+v", s.Summary.Keys, len(want), s.Metadata)
	}
	return s, want
}

// A snapshot that is taken during writes can be restored into both kinds of datastore, with all
// keys and revisions. The next revision is greater than all earlier ones, and old watches end.
func TestSnapshotAndRestoreBetweenDatastores(t *testing.T) {
	t.Parallel()
	for _, from := range []config.DatastoreKind{config.DatastoreSQLite, config.DatastoreEtcd} {
		t.Run("from "+string(from), func(t *testing.T) {
			t.Parallel()
			m := newMachine(t)
			d := newSQLite(m.paths)
			if from == config.DatastoreEtcd {
				d = newEtcd(m.in, m.paths)
			}
			s, want := take(t, m, d, filepath.Join(t.TempDir(), "snapshot"), from == config.DatastoreEtcd)
			for _, into := range []config.DatastoreKind{config.DatastoreSQLite, config.DatastoreEtcd} {
				restoreInto(t, into, s, want)
			}
		})
	}
}

func restoreInto(t *testing.T, kind config.DatastoreKind, s *snapshotfile.Snapshot, want map[string]string) {
	t.Helper()
	m := newMachine(t)
	b := builder{kind: kind, paths: m.paths, member: m.in}
	if err := b.build(t.Context(), Content{Revision: s.Revision, Keys: s.Keys()}); err != nil {
		t.Fatalf("into %s: %v", kind, err)
	}
	d := newSQLite(m.paths)
	if kind == config.DatastoreEtcd {
		d = newEtcd(m.in, m.paths)
	}
	if err := d.WithClient(t.Context(), func(ctx context.Context, client *clientv3.Client) error {
		got, err := records.Read(ctx, d.Source(client))
		if err != nil {
			return err
		}
		if len(got.Keys) != len(want) {
			t.Errorf("%s has %d keys, want %d", kind, len(got.Keys), len(want))
		}
		for _, kv := range got.Keys {
			if value, ok := want[string(kv.Key)]; !ok || value != string(kv.Value) {
				t.Errorf("%s: key %s has another value", kind, kv.Key)
			}
		}
		res, err := client.Txn(ctx).If(clientv3.Compare(clientv3.ModRevision("/registry/new"), "=", 0)).Then(clientv3.OpPut("/registry/new", "")).Commit()
		if err != nil || !res.Succeeded || res.Header.Revision <= s.Revision+revisionGap {
			t.Errorf("%s: the next write: %+v, %v", kind, res, err)
		}
		watch, cancel := context.WithTimeout(ctx, 10*time.Second)
		defer cancel()
		if w := <-client.Watch(watch, "/registry", clientv3.WithPrefix(), clientv3.WithRev(s.Revision)); w.CompactRevision == 0 {
			t.Errorf("%s: a watch from before the restore does not end: %+v", kind, w)
		}
		key := string(got.Keys[len(got.Keys)-1].Key)
		at := got.Keys[len(got.Keys)-1].ModRevision
		change, err := client.Txn(ctx).If(clientv3.Compare(clientv3.ModRevision(key), "=", at)).Then(clientv3.OpPut(key, "changed")).Else(clientv3.OpGet(key)).Commit()
		if err != nil || !change.Succeeded {
			t.Errorf("%s: update of a restored key: %+v, %v", kind, change, err)
		}
		return nil
	}); err != nil {
		t.Fatalf("into %s: %v", kind, err)
	}
}

// A restored member must have new IDs. Otherwise members of the old cluster would overwrite its
// data.
func TestRestoredMemberHasNewIDs(t *testing.T) {
	t.Parallel()
	m, content := newMachine(t), records.Data{Keys: keys("/a")}
	clusters, members := map[uint64]bool{}, map[uint64]bool{}
	for range 2 {
		b := builder{kind: config.DatastoreEtcd, paths: m.paths, member: m.in}
		if err := b.build(t.Context(), Content{Revision: 7, Keys: content.All()}); err != nil {
			t.Fatal(err)
		}
		if err := newEtcd(m.in, m.paths).WithClient(t.Context(), func(ctx context.Context, client *clientv3.Client) error {
			list, err := client.MemberList(ctx)
			if err != nil {
				return err
			}
			clusters[list.Header.ClusterId], members[list.Members[0].ID] = true, true
			return nil
		}); err != nil {
			t.Fatal(err)
		}
	}
	if len(clusters) != 2 || len(members) != 2 {
		t.Errorf("cluster IDs %v and member IDs %v after two restores, want two of each", clusters, members)
	}
}

// Truncated and modified snapshots must be rejected.
func TestInvalidSnapshotsAreRejected(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for _, compress := range []bool{true, false} {
		m := newMachine(t)
		file := filepath.Join(dir, fmt.Sprint("whole-", compress))
		d := newSQLite(m.paths)
		take(t, m, d, file, compress)
		whole, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		breaks := map[string][]byte{"empty": {}, "a word": []byte("snapshot"), "half": whole[:len(whole)/2], "cut by some": whole[:len(whole)-1600]}
		for i := range 60 { // a bit anywhere
			flipped := bytes.Clone(whole)
			at := i * (len(whole) - 2000) / 60
			flipped[at] ^= 4
			breaks[fmt.Sprint("flipped at ", at)] = flipped
		}
		for name, content := range breaks {
			broken := filepath.Join(dir, "broken")
			if err := os.WriteFile(broken, content, 0o600); err != nil {
				t.Fatal(err)
			}
			if s, err := snapshotfile.Open(broken, snapshotfile.Passphrases("key")); err == nil && !same(t, s, file) {
				t.Errorf("compressed %v, %s: accepted", compress, name)
			}
		}
	}
}

// same reports whether two files have the same content. A change in the padding of tar is harmless.
func same(t *testing.T, s *snapshotfile.Snapshot, file string) bool {
	t.Helper()
	whole, err := snapshotfile.Open(file, snapshotfile.Passphrases("key"))
	if err != nil {
		t.Fatal(err)
	}
	return reflect.DeepEqual(s.Summary, whole.Summary) && reflect.DeepEqual(s.Metadata, whole.Metadata) && bytes.Equal(s.Sealed, whole.Sealed)
}

// The next start completes a swap that was interrupted between any two renames.
func TestInterruptedSwapIsCompleted(t *testing.T) {
	t.Parallel()
	for killedAfter := range 4 {
		cfg := config.Default()
		cfg.DataDir = t.TempDir()
		paths := cfg.Paths()
		for dir, text := range map[string]string{paths.SQLite: "old", stagingPath(paths.Etcd): "new"} {
			if err := os.MkdirAll(dir, 0o700); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(filepath.Join(dir, "data"), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		s := swap{Renames: []rename{{paths.SQLite, paths.SQLite + ".old"}, {stagingPath(paths.Etcd), paths.Etcd}}}
		if killedAfter > 0 {
			if err := atomicfile.WriteJSON(paths.Swap, s); err != nil {
				t.Fatal(err)
			}
		}
		for _, r := range s.Renames[:max(killedAfter-1, 0)] {
			if err := os.Rename(r.From, r.To); err != nil {
				t.Fatal(err)
			}
		}
		for range 2 { // the second call does nothing
			if err := FinishSwap(paths); err != nil {
				t.Fatal(err)
			}
		}
		swapped := killedAfter > 0
		old, _ := os.ReadFile(filepath.Join(paths.SQLite+".old", "data"))
		now, _ := os.ReadFile(filepath.Join(paths.Etcd, "data"))
		if (string(old) == "old") != swapped || (string(now) == "new") != swapped {
			t.Errorf("killed after %d steps: old %q, new %q", killedAfter, old, now)
		}
	}
}
