package primary

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/child"
	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/internal/peer"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/servehttp2"
	"github.com/kelp-project/kelp/pkg/volumes/internal/btrfs"
	"github.com/kelp-project/kelp/pkg/volumes/internal/btrfs/btrfstest"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
	"github.com/kelp-project/kelp/pkg/volumes/standby/replica"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

const (
	directory = "pvc-01234567-89ab-cdef-0123-456789abcdef_shop_data"
	diskSize  = 300 << 20
)

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// twoDisks is a source and the real endpoint of its standby. The test takes each step itself.
type twoDisks struct {
	*source
	t       *testing.T
	sources *Sources
	remote  string // the storage directory of the standby
	store   atomic.Pointer[replica.Store]

	clock    time.Duration
	cutOff   atomic.Bool
	record   standby.Stamp
	limit    atomic.Int64 // of each stream
	received atomic.Int64 // bytes of streams
}

func newTwoDisks(t *testing.T, cgroups string) *twoDisks {
	d := &twoDisks{t: t, remote: t.TempDir(), record: standby.Stamp{State: standby.Free, Version: "first"}}
	d.limit.Store(diskSize)
	local := t.TempDir() + "/storage"
	btrfstest.Mount(t, local, diskSize)
	btrfstest.Mount(t, d.remote, diskSize)
	must(t, btrfs.Create(t.Context(), filepath.Join(local, directory)), volumedir.At(local).Mark(directory))
	subvolume, err := btrfs.Inspect(filepath.Join(local, directory))
	must(t, err)
	pair := standby.Pair{ID: volumedir.NewID(), Claim: "shop/data", Directory: directory, Subvolume: subvolume.UUID, Primary: "agent", Standby: "server"}
	store := replica.NewStore(d.remote, standby.Uptime)
	must(t, store.Create(t.Context(), pair, volumedir.Shape{}))
	d.store.Store(store)
	server := d.serve()
	d.sources = New(Machine{
		Storage: local, Cgroups: cgroups, Holds: t.TempDir(), Now: func() time.Duration { return d.clock },
		Servers: func() ([]string, error) { return nil, nil },
		Connect: func(string) (peer.Client, error) {
			if d.cutOff.Load() {
				return peer.Client{}, peer.ErrUnreachable
			}
			return peer.Client{URL: server.URL, HTTP: server.Client()}, nil
		},
	})
	must(t, d.sources.Assign(standby.Assignment{Pair: pair, Auto: true}))
	d.source = d.sources.all[pair.ID]
	return d
}

func (d *twoDisks) serve() *httptest.Server {
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mux := http.NewServeMux()
		replica.Endpoint{Store: d.store.Load(), Identify: func(*http.Request) string { return "agent" }}.Register(mux.Handle)
		switch {
		case d.cutOff.Load(): // on a connection that was kept
			panic(http.ErrAbortHandler)
		case strings.HasSuffix(r.URL.Path, standby.RecordRequest):
			var c standby.Change
			_ = json.NewDecoder(r.Body).Decode(&c)
			_ = json.NewEncoder(w).Encode(d.record.Apply(c))
		case r.Method == http.MethodPut:
			body := &io.LimitedReader{R: r.Body, N: d.limit.Load()}
			r.Body = io.NopCloser(body)
			mux.ServeHTTP(w, r)
			d.received.Add(d.limit.Load() - body.N)
		default:
			mux.ServeHTTP(w, r)
		}
	}))
	server.EnableHTTP2 = true
	must(d.t, servehttp2.Enable(server.Config))
	server.StartTLS()
	d.t.Cleanup(server.Close)
	return server
}

// write gives a file of the volume new content, without a sync.
func (d *twoDisks) write(name string, size int) []byte {
	content := bytes.Repeat([]byte(rand.Text()[:16]), size/16)
	must(d.t, os.WriteFile(filepath.Join(d.sender.volume(), name), content, 0o600))
	return content
}

// copy makes a copy, and returns the size of its stream.
func (d *twoDisks) copy() int64 {
	d.t.Helper()
	d.received.Store(0)
	must(d.t, d.sender.copy(d.t.Context()))
	return d.received.Load()
}

func (d *twoDisks) expectFailure(text string) {
	d.t.Helper()
	if err := d.sender.copy(d.t.Context()); !strings.Contains(fmt.Sprint(err), text) {
		d.t.Fatalf("the copy returned %v, want an error with %q", err, text)
	}
}

func (d *twoDisks) expectOnStandby(name string, want []byte) {
	d.t.Helper()
	snapshots, _ := filepath.Glob(d.remote + "/.standby/receive/*/snapshots/*")
	if len(snapshots) != 1 {
		d.t.Fatalf("the standby has the snapshots %v", snapshots)
	}
	got, err := os.ReadFile(filepath.Join(snapshots[0], name))
	if !bytes.Equal(got, want) {
		d.t.Fatalf("the standby has other content in %s: %v", name, err)
	}
}

// fill leaves some bytes beyond the reserve of a disk, until free is called.
func (d *twoDisks) fill(dir string, spare int64) (free func()) {
	must(d.t, atomicfile.SyncFileSystem(dir))
	space, err := disk.Measure(dir)
	must(d.t, err)
	_, err = child.Output(d.t.Context(), "fallocate", "-l", fmt.Sprint(space.Spare()-spare), dir+"/filler")
	must(d.t, err, atomicfile.SyncFileSystem(dir))
	return func() { must(d.t, os.Remove(dir+"/filler"), atomicfile.SyncFileSystem(dir)) }
}

func (d *twoDisks) await(condition func() error) {
	d.t.Helper()
	must(d.t, poll.Until(d.t.Context(), 3*time.Minute, func(context.Context) error { return condition() }))
}
