package deletions

import (
	"context"
	"encoding/json"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer/protobuf"
	"k8s.io/apiserver/pkg/storage/value"
	"k8s.io/client-go/kubernetes/scheme"

	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/backup/objects"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/controlplane/secretsencryption"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/datastore/etcd"
	"github.com/kelp-project/kelp/pkg/datastore/kine/kinetest"
	"github.com/kelp-project/kelp/pkg/internal/nettest"
	"github.com/kelp-project/kelp/pkg/internal/peer"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/records"
	"github.com/kelp-project/kelp/pkg/pki"
	"github.com/kelp-project/kelp/pkg/upgrade/formats"
	"github.com/kelp-project/kelp/pkg/upgrade/formats/formatstest"
	"github.com/kelp-project/kelp/pkg/volumes"
)

const week = 7 * 24 * time.Hour

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// cluster is a real datastore, to which a test writes as the API server does.
type cluster struct {
	testing.TB
	cfg     config.Config
	connect func() *clientv3.Client
	isKine  bool
	client  *clientv3.Client
	secrets value.Transformer
}

func (c *cluster) Name() string                               { return "test" }
func (c *cluster) Client(...string) (*clientv3.Client, error) { return c.connect(), nil }
func (c *cluster) Source(client *clientv3.Client) records.Source {
	return records.Source{Client: client, Kine: c.isKine}
}

func onEachDatastore(t *testing.T, test func(*testing.T, *cluster)) {
	t.Parallel()
	for name, isKine := range map[string]bool{"kine": true, "etcd": false} {
		t.Run(name, func(t *testing.T) { test(t, newCluster(t, isKine)) })
	}
}

// newCluster has the keys of the server of an earlier release, and the namespace kube-system.
func newCluster(t *testing.T, isKine bool) *cluster {
	c := &cluster{TB: t, cfg: formatstest.Unpack(t, 7, formatstest.Server), isKine: isKine}
	if err := formats.MigrateDirectory(t.Context(), c.cfg); err != nil {
		t.Fatal(err)
	}
	if isKine {
		c.connect = kinetest.Start(t)
	} else {
		c.connect = startEtcd(t)
	}
	c.client = c.connect()
	for kv := range must(backup.KeyringOf(c.cfg).Open(filepath.Join(c.cfg.DataDir, formatstest.Snapshot))).Keys() {
		if string(kv.Key) == objects.EncryptionKey {
			key := must(backup.DecodeDocument[secretsencryption.State](kv)).Keys[0]
			c.secrets = must(key.Transformer(must(key.Open(must(os.ReadFile(pki.SealingFile(c.cfg.Paths())))))))
			c.putRaw(objects.EncryptionKey, kv.Value)
		}
	}
	c.put("namespaces/kube-system", &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{UID: "cluster"}})
	return c
}

func startEtcd(t *testing.T) func() *clientv3.Client {
	dir := must(os.MkdirTemp("", "etcd")) // a short path, for the socket
	cfg := formatstest.Machine(t, dir)
	if err := pki.New(cfg).Ensure(t.Context()); err != nil {
		t.Fatal(err)
	}
	server, peer := pki.FilesOf(cfg.Paths(), pki.EtcdServer), pki.FilesOf(cfg.Paths(), pki.EtcdPeer)
	in := etcd.Inputs{
		Name: "one", Dir: cfg.Paths().Etcd, HTTPSocket: filepath.Join(dir, "run", "http.sock"),
		ClientPort: uint16(nettest.ReservePort(t)), PeerPort: uint16(nettest.ReservePort(t)),
		Server: etcd.TLS{Cert: server.Cert, Key: server.Key, CA: server.CA}, Peer: etcd.TLS{Cert: peer.Cert, Key: peer.Key, CA: peer.CA},
	}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { _ = etcd.New(in).Run(ctx) })
	t.Cleanup(func() {
		cancel()
		running.Wait()
		_ = os.RemoveAll(dir)
	})
	files := pki.FilesOf(cfg.Paths(), pki.EtcdClient)
	connect := func() *clientv3.Client {
		client := must(datastore.Endpoint{URLs: []string{in.ClientURL()}, CAFile: files.CA, CertFile: files.Cert, KeyFile: files.Key}.Client())
		t.Cleanup(func() { _ = client.Close() })
		return client
	}
	probe := connect()
	if err := poll.Until(ctx, time.Minute, func(ctx context.Context) error { return datastore.Probe(ctx, probe) }); err != nil {
		t.Fatal(err)
	}
	return connect
}

// encode returns an object as the API server stores it at a path below /registry/, without encryption. A map is a
// custom resource.
func encode(path string, object any) stored {
	ref, _ := objects.ParseKey(registryPrefix + path)
	typed, isBuiltIn := object.(runtime.Object)
	if !isBuiltIn {
		return must(json.Marshal(object))
	}
	typed.(metav1.Object).SetName(ref.Name)
	typed.(metav1.Object).SetNamespace(ref.Namespace)
	kinds, _, _ := scheme.Scheme.ObjectKinds(typed)
	typed.GetObjectKind().SetGroupVersionKind(kinds[0])
	return must(runtime.Encode(protobuf.NewSerializer(scheme.Scheme, scheme.Scheme), typed))
}

func (c *cluster) put(path string, object any) {
	key, content := registryPrefix+path, []byte(encode(path, object))
	if strings.HasPrefix(path, "secrets/") {
		content = must(c.secrets.TransformToStorage(c.Context(), content, value.DefaultContext(key)))
	}
	c.putRaw(key, content)
}

func (c *cluster) putRaw(key string, content []byte) {
	c.commit(key, clientv3.OpPut(key, string(content)))
}

func (c *cluster) delete(paths ...string) {
	for _, path := range paths {
		c.commit(registryPrefix+path, clientv3.OpDelete(registryPrefix+path))
	}
}

func (c *cluster) commit(key string, op clientv3.Op) {
	var revision int64
	for _, kv := range must(c.client.Get(c.Context(), key)).Kvs {
		revision = kv.ModRevision
	}
	txn := c.client.Txn(c.Context()).If(clientv3.Compare(clientv3.ModRevision(key), "=", revision)).Then(op)
	if revision != 0 {
		txn = txn.Else(clientv3.OpGet(key))
	}
	if !must(txn.Commit()).Succeeded {
		c.Fatalf("conflict at %s", key)
	}
}

// testServer is a server of a cluster.
type testServer struct {
	*cluster
	recorder *Recorder
	api      server
	stop     func()
}

// start runs a Recorder with a directory of that name, and waits for its watch.
func (c *cluster) start(name string) *testServer {
	paths := c.cfg.Paths()
	paths.DeletedObjects = filepath.Join(c.cfg.DataDir, name)
	r := NewRecorder(Options{
		Paths: paths, Node: name, Datastore: c, Keep: func() time.Duration { return week },
		FindCopies: func(context.Context) (volumes.Found, error) { return volumes.Found{}, nil },
	})
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { _ = r.Run(ctx) })
	api := httptest.NewServer(r)
	s := &testServer{cluster: c, recorder: r, api: server{name, peer.Client{URL: api.URL, HTTP: api.Client()}}}
	s.stop = func() {
		api.Close()
		cancel()
		running.Wait()
	}
	c.Cleanup(s.stop)
	if err := r.flush(ctx, ""); err != nil {
		c.Fatal(err)
	}
	return s
}

func (s *testServer) clientWith(others ...*testServer) Client {
	servers := []server{s.api}
	for _, other := range others {
		servers = append(servers, other.api)
	}
	return Client{paths: s.recorder.Paths, node: s.api.name, servers: func(context.Context) ([]server, error) { return servers, nil }}
}

// want returns the snapshots of a namespace, and checks their number.
func (s *testServer) want(namespace string, count int) []Entry {
	s.Helper()
	list, unanswered, err := s.clientWith().List(s.Context(), namespace)
	if err != nil || len(unanswered) > 0 || len(list) != count {
		s.Fatalf("want %d snapshots of %q, got %+v, %v, %v", count, namespace, list, unanswered, err)
	}
	return list
}

// content returns the objects in a snapshot by RESOURCE/NAME.
func (s *testServer) content(e Entry) map[string]objects.Object {
	s.Helper()
	snapshot := must(objects.Open(s.Context(), backup.KeyringOf(s.cfg), s.recorder.shelf.file(e.Name), ""))
	found := map[string]objects.Object{}
	for _, o := range must(snapshot.Select(s.Context(), func(objects.Ref) bool { return true })) {
		if o.Err != nil {
			s.Errorf("read %v: %v", o.Ref, o.Err)
		}
		found[o.Resource+"/"+o.Name] = o
	}
	return found
}
