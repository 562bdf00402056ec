package restore

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/cluster/rotation"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/cluster/token"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/kine"
	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/pki"
)

// keyedServer is a server whose SQLite datastore has an encrypted document.
type keyedServer struct {
	*testing.T
	cfg       config.Config
	documents *state.Store
	stop      func()
}

func newKeyedServer(t *testing.T) keyedServer {
	t.Helper()
	s := keyedServer{T: t, cfg: machine(t)}
	dir, err := os.MkdirTemp("", "keys") // a short path, for sockets
	s.must(err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	s.cfg.DataDir = dir
	s.must(errors.Join(pki.New(s.cfg).Ensure(t.Context()), token.Ensure(s.cfg)))
	db := kine.New(kine.Options{File: s.cfg.Paths().SQLiteFile, Socket: filepath.Join(dir, "kine.sock")})
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = db.Run(ctx) }) // the write below fails, too
	connect := func() (*clientv3.Client, error) { return clientv3.New(clientv3.Config{Endpoints: []string{db.URL()}}) }
	s.documents = state.New(state.Options{Connect: connect, Paths: s.cfg.Paths()})
	s.stop = func() {
		_ = s.documents.Close()
		cancel()
		running.Wait()
	}
	t.Cleanup(s.stop)
	sealed, err := s.documents.Seal("test", "field", []byte("secret"))
	s.must(err)
	s.must(poll.Until(ctx, time.Minute, func(ctx context.Context) error { return state.Put(ctx, s.documents, "test", sealed) }))
	return s
}

func (s keyedServer) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

// saveKeysOf gives the server a snapshot with the current keys of a server.
func (s keyedServer) saveKeysOf(cfg config.Config, name string) {
	seal, hash, err := backup.NewSeal(cfg.Paths())
	s.must(err)
	metadata := snapshotfile.Metadata{Cluster: "c", CAHash: hash, Node: "one", Reason: "test", Created: noon}
	content, err := os.ReadFile(writeAndOpen(s.T, snapshotfile.Options{Metadata: metadata, Seal: seal}).File)
	s.must(err)
	writeFiles(s.T, map[string]string{filepath.Join(s.cfg.Paths().Snapshots, name+".snapshot"): string(content)})
}

func (s keyedServer) save() { s.saveKeysOf(s.cfg, "own") }

func (s keyedServer) rotate() {
	_, err := rotation.Rotate(s.Context(), s.cfg.Paths(), s.documents, nil, time.Now())
	s.adopt(err)
}

func (s keyedServer) distrust() {
	_, err := rotation.Distrust(s.Context(), s.cfg.Paths(), s.documents)
	s.adopt(err)
}

func (s keyedServer) adopt(err error) {
	s.must(err)
	next, _, err := rotation.Stored(s.Context(), s.cfg.Paths(), s.documents)
	s.must(err)
	s.must(pki.New(s.cfg).Adopt(s.Context(), next))
	s.must(token.UpdateCAHash(s.cfg))
}

func TestLostKeysComeFromASnapshotIfTheyFitTheDatastore(t *testing.T) {
	t.Parallel()
	type steps = []func(keyedServer)
	save, rotate, distrust := keyedServer.save, keyedServer.rotate, keyedServer.distrust
	other := newServer(t)
	saveOther := func(s keyedServer) { s.saveKeysOf(other, "other") }
	removeToken := func(s keyedServer) { s.must(os.Remove(s.cfg.Paths().TokenFile)) }
	takeOtherToken := func(s keyedServer) {
		content, err := os.ReadFile(other.Paths().TokenFile)
		s.must(err)
		s.must(os.WriteFile(s.cfg.Paths().TokenFile, content, 0o600))
	}
	for name, c := range map[string]struct {
		steps steps
		lost  string // below the directory of the keys
		cause error
	}{
		"all files":                       {steps: steps{save, saveOther}},
		"one file":                        {steps: steps{save}, lost: "sealing.keys"},
		"rotation since":                  {steps: steps{save, rotate, rotate}},
		"distrust since, of older keys":   {steps: steps{rotate, save, distrust}},
		"distrust of the snapshot's keys": {steps: steps{save, rotate, distrust}, cause: errKeysDiffer},
		"no snapshot":                     {cause: errNoCopy},
		"no token":                        {steps: steps{save, removeToken}, cause: errTokenIsGone},
		"another token":                   {steps: steps{save, takeOtherToken}, cause: errOtherToken},
		"snapshot of another cluster":     {steps: steps{saveOther, takeOtherToken}, cause: errKeysDiffer},
	} {
		t.Run(name, func(t *testing.T) {
			s := newKeyedServer(t)
			for _, step := range c.steps {
				step(s)
			}
			s.stop()
			p := s.cfg.Paths()
			want, err := pki.ReadSharedKeys(p)
			s.must(errors.Join(err, os.RemoveAll(filepath.Join(p.TLS, c.lost))))
			err = RecoverKeys(t.Context(), s.cfg)
			if c.cause != nil {
				if !errors.As(err, new(*pki.MissingKeysError)) || !strings.Contains(err.Error(), c.cause.Error()) || !strings.Contains(hint.Of(err), "keeps all data") {
					t.Errorf("got %v with the hint %q, want %v", err, hint.Of(err), c.cause)
				}
				if atomicfile.Exists(p.TLS) {
					t.Errorf("it has written %s", filesBelow(t, p.TLS))
				}
				return
			}
			s.must(err)
			if got, err := pki.ReadSharedKeys(p); err != nil || !reflect.DeepEqual(got, want) {
				t.Errorf("the server has other keys than before: generation %d, want %d: %v", got.Generation, want.Generation, err)
			}
		})
	}
}
