package store

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/pki"
)

// serverOne is the origin of server one of a cluster that was never restored, with any CA.
var serverOne = origin{node: "one", hasCA: func(string) bool { return true }}

// sharedFolder is a snapshot directory and a bucket that several clusters use. All servers are named one.
type sharedFolder struct {
	*testing.T
	dir   Dir
	store *objectStore
	s3    config.S3
	now   time.Time
}

func newSharedFolder(t *testing.T) *sharedFolder {
	f := &sharedFolder{T: t, dir: Dir(t.TempDir()), store: &objectStore{descriptions: map[string]snapshotfile.Metadata{}}, now: noon}
	cfg, _ := storeWith(t, f.store.ServeHTTP)
	f.s3 = cfg.S3
	f.s3.Retain = 1
	return f
}

func (f *sharedFolder) must(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

// save starts a server, and adds a scheduled snapshot of it ten days after the last step.
func (f *sharedFolder) save(cfg config.Config, name string) {
	f.now = f.now.Add(10 * 24 * time.Hour)
	e := entry("kelp-one-"+name, Scheduled, "one", noon.Sub(f.now))
	hash, hashErr := pki.ClusterHash(cfg.Paths())
	epoch, err := fencing.Current(cfg.Paths())
	f.must(errors.Join(hashErr, err, RecordEpoch(OwnerOf(cfg))))
	e.Cluster, e.CAHash, e.Epoch = hash, hash, epoch
	drop(f.T, f.dir, e)
	f.store.mu.Lock()
	defer f.store.mu.Unlock()
	f.store.keys, f.store.descriptions[e.Name+descriptionSuffix] = append(f.store.keys, e.Name), e.Metadata
}

// clone returns another machine with a copy of a server's data directory.
func (f *sharedFolder) clone(of config.Config) config.Config {
	cfg := machine(f.T)
	cfg.Node.IPs = []netip.Addr{netip.MustParseAddr("192.0.2.2")}
	f.must(os.CopyFS(cfg.DataDir, os.DirFS(of.DataDir)))
	return cfg
}

func (f *sharedFolder) restore(cfg config.Config) config.Config {
	f.now = f.now.Add(time.Hour)
	epoch, err := fencing.Current(cfg.Paths())
	f.must(errors.Join(err, epoch.Next("restore", "one", f.now).Write(cfg.Paths().Epoch)))
	return cfg
}

// prune lets a server keep one snapshot in both places, and checks which ones remain.
func (f *sharedFolder) prune(cfg config.Config, want string) {
	f.Helper()
	cfg.S3, cfg.Snapshots.Retain = f.s3, 1
	cfg.Snapshots.KeepDaily = 0
	b, err := OpenBucket(f.Context(), cfg.S3, noAPI)
	f.must(err)
	_, pruneErr := f.dir.Prune(OwnerOf(cfg), f.now)
	list, err := f.dir.List()
	u := &Uploader{Now: time.Now, Servers: func(context.Context) ([]string, error) { return []string{"one"}, nil }}
	u.prune(f.Context(), b, OwnerOf(cfg), list)
	f.must(errors.Join(pruneErr, err, u.pruning.err))
	f.store.mu.Lock()
	defer f.store.mu.Unlock()
	short := strings.NewReplacer("kelp-one-", "", Compressed, "")
	if local, remote := short.Replace(names(list)), short.Replace(strings.Join(f.store.keys, " ")); local != want || remote != want {
		f.Errorf("the directory has %q and the bucket %q, want %q", local, remote, want)
	}
}

func TestClustersWithOneFolderAndNodeNamePruneOnlyTheirOwn(t *testing.T) {
	t.Parallel()
	f, a, b := newSharedFolder(t), newServer(t), newServer(t)
	f.save(a, "1a")
	f.save(a, "2a")
	f.save(b, "3b")
	f.save(b, "4b")
	f.prune(a, "2a 3b 4b")
	f.prune(b, "2a 4b")
}

func TestRestoredCopyAndOriginalPruneOnlyTheirOwn(t *testing.T) {
	t.Parallel()
	f, original := newSharedFolder(t), newServer(t)
	f.save(original, "1original")
	f.save(original, "2original")
	copied := f.restore(f.clone(original))
	f.prune(copied, "1original 2original")
	f.save(copied, "3copy")
	f.save(copied, "4copy")
	f.prune(copied, "1original 2original 4copy")
	f.save(f.restore(copied), "5copy")
	f.prune(copied, "1original 2original 5copy")
	f.prune(original, "2original 5copy")
}

func TestRetentionContinuesAfterRestoreOnTheSameServer(t *testing.T) {
	t.Parallel()
	f, server := newSharedFolder(t), newServer(t)
	f.save(server, "1")
	f.save(f.restore(server), "2")
	f.save(f.restore(server), "3")
	f.prune(server, "3")
}

func TestReplacedGenerationThatStillSavesIsNotPruned(t *testing.T) {
	t.Parallel()
	f, server := newSharedFolder(t), newServer(t)
	f.save(server, "1old")
	twin := f.clone(server)
	f.restore(server)
	f.save(twin, "2old")
	f.save(server, "3new")
	f.prune(server, "1old 2old 3new")
}

func TestUploadDoesNotReplaceCopyOfAnotherCluster(t *testing.T) {
	t.Parallel()
	f := newSharedFolder(t)
	f.save(newServer(t), "1")
	e := entry("kelp-one-1", Scheduled, "one", 0)
	e.Cluster = "other"
	dir := Dir(t.TempDir())
	drop(t, dir, e)
	cfg, requests := storeWith(t, f.store.ServeHTTP)
	b, err := OpenBucket(t.Context(), cfg.S3, noAPI)
	f.must(err)
	_, err = Owner{Dir: dir}.Upload(t.Context(), b, e.Name, true, nil)
	wrote := slices.ContainsFunc(requests.all, func(r string) bool { return strings.HasPrefix(r, "PUT") })
	if wrote || !strings.Contains(fmt.Sprint(err), "another cluster") {
		t.Errorf("got %v after the requests %q", err, requests.all)
	}
}
