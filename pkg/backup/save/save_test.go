package save

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/datastore/kine/kinetest"
	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
	"github.com/kelp-project/kelp/pkg/host/datadir"
	"github.com/kelp-project/kelp/pkg/internal/peer"
	"github.com/kelp-project/kelp/pkg/internal/records"
	"github.com/kelp-project/kelp/pkg/upgrade/formats/formatstest"
)

func TestSnapshotsOfAFormerServerOpenWithTheToken(t *testing.T) {
	t.Parallel()
	server := formatstest.Unpack(t, 3, formatstest.Server)
	p := server.Paths()
	if err := os.CopyFS(p.SQLite+".before-rejoin-20251124T120000Z", os.DirFS(p.SQLite)); err != nil {
		t.Fatal(err)
	}
	dirs, err := datastore.Dirs(p)
	if err != nil || len(dirs) != 2 {
		t.Fatalf("the data is in %q: %v", dirs, err)
	}
	for _, dir := range dirs {
		file, err := FormerServer(t.Context(), SourceOf(server), dir)
		if err != nil {
			t.Fatal(err)
		}
		fresh := withToken(machine(t), server)
		s, clusterKeys, err := backup.KeyringOf(fresh).Decrypt(file)
		if err == nil {
			_, err = backup.KeyringOf(fresh).Authenticate(s, clusterKeys)
		}
		if err != nil {
			t.Fatal(err)
		}
		var keys []string
		for kv, err := range s.Keys() {
			if err != nil {
				t.Fatal(err)
			}
			keys = append(keys, string(kv.Key))
		}
		if !s.Pinned || !slices.Contains(keys, "/registry/secrets/default/precious") {
			t.Errorf("%s is not pinned, or lacks the Secret among %d keys", file, len(keys))
		}
	}
}

func TestSnapshotForThePreviousVersionHasItsFormat(t *testing.T) {
	t.Parallel()
	for _, format := range formatstest.Earlier() {
		server, _ := oldServer(t, format)
		wrote, _, _ := datadir.ReadVersion(server.Paths())
		seal, caHash, err := backup.NewSeal(server.Paths())
		opts := snapshotfile.Options{Metadata: snapshotfile.Metadata{CAHash: caHash}, Seal: seal}
		if err == nil {
			err = (&previous{wrote, format}).adapt(server.Paths(), &opts)
		}
		if err != nil {
			t.Fatal(err)
		}
		s, want := writeAndOpen(t, opts), format
		if format == 2 {
			want = snapshotfile.Format
		}
		if _, err := backup.KeyringOf(withToken(machine(t), server)).Authenticate(s, nil); err != nil || s.Format != want || s.Kelp != wrote.Version {
			t.Errorf("format %d of kelp %s, want %d of %s: %v", s.Format, s.Kelp, want, wrote.Version, err)
		}
	}
}

func TestFilesOfAnotherServerAreCompleteOrReported(t *testing.T) {
	t.Parallel()
	cfg := machine(t)
	writeFiles(t, map[string]string{cfg.Paths().Charts + "/a.tgz": "\x00\xff", cfg.Paths().Charts + "/large.tgz": ""})
	if err := os.Truncate(cfg.Paths().Charts+"/large.tgz", snapshotfile.MaxFile+1); err != nil {
		t.Fatal(err)
	}
	for want, serve := range map[string]http.HandlerFunc{
		"large.tgz: not a regular file of at most 64 MiB": NewScheduler(cfg, "", filepath.Join(t.TempDir(), "config.yaml")).ServeFiles,
		"upgrade it":             http.NotFound,
		"unexpected EOF":         func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, `{"name":"a"}`) },
		"read a: unexpected EOF": func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, `{"name":"a","size":2}`, "\nx") },
		"invalid size":           func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, `{"name":"a","size":67108865}`) },
		"invalid name":           func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, `{"name":"../a"}`) },
	} {
		server, files := httptest.NewServer(serve), map[string]string{}
		missing, err := remoteFiles(t.Context(), peer.Client{URL: server.URL, HTTP: server.Client()}, func(f snapshotfile.File) error {
			files[f.Name] = string(f.Content)
			return nil
		})
		server.Close()
		if !strings.Contains(fmt.Sprint(missing, err), want) || err == nil && files["charts/a.tgz"] != "\x00\xff" {
			t.Errorf("got the files %q without %q: %v; want %q", files, missing, err, want)
		}
	}
}

func TestServerThatIsStillJoiningIsReported(t *testing.T) {
	t.Parallel()
	client, key := kinetest.Start(t)(), backup.MachinesKey+"new"
	document, err := json.Marshal(struct{ Content registry.Machine }{registry.Machine{Name: "new", Role: registry.Server, State: registry.Joined}})
	if err == nil {
		_, err = client.Txn(t.Context()).If(clientv3.Compare(clientv3.ModRevision(key), "=", 0)).Then(clientv3.OpPut(key, string(document))).Commit()
	}
	if err != nil {
		t.Fatal(err)
	}
	from := NewScheduler(machine(t), "", filepath.Join(t.TempDir(), "config.yaml")).source()
	missing, err := allFiles(t.Context(), from, records.Source{Client: client, Kine: true}, Request{}, func(snapshotfile.File) error { return nil })
	if want := []string{"the files of server new: it has not finished its first start"}; err != nil || !slices.Equal(missing, want) {
		t.Errorf("got %q and %v, want %q", missing, err, want)
	}
}

func TestSnapshotsOfOneSecondGetDifferentNames(t *testing.T) {
	t.Parallel()
	from := SourceOf(machine(t))
	var names []string
	for i := range 4 {
		r := Request{Name: "twice"}
		defer r.begin(t.Context(), from)()
		name := r.fileName(from)
		if slices.Contains(names, name) {
			t.Errorf("two snapshots have the name %s", name)
		}
		names = append(names, name)
		if i%2 == 0 { // this one finishes before the next begins
			if err := os.Rename(from.Dir.Path(name)+".partial", from.Dir.Path(name)); err != nil {
				t.Fatal(err)
			}
		}
	}
}
