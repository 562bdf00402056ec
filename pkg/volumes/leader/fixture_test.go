package leader

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/uuid"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/kubernetes/fake"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/kine/kinetest"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/servehttp2"
	"github.com/kelp-project/kelp/pkg/pki"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/catalog"
	"github.com/kelp-project/kelp/pkg/volumes/internal/hook"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/node"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
	"github.com/kelp-project/kelp/pkg/volumes/provision"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/restic/restictest"
	"github.com/kelp-project/kelp/pkg/volumes/retention"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
	"github.com/kelp-project/kelp/pkg/volumes/volumelist"
	"github.com/kelp-project/kelp/tests/need"
)

// world is a server and an agent with the real datastore, endpoint and restic. Only the API is a fake.
type world struct {
	*volumes.Cluster
	planning.Planner
	retention.Keeper
	volumelist.Lister
	t        *testing.T
	api      *fake.Clientset
	stores   *repository.Stores
	catalogs *catalog.Catalogs
	dir      repository.Location
	url      string
	machines map[string]node.Machine
	workers  map[string]*node.Worker
	keys     config.Paths
	// moreAgents and moreServers are the names of further machines.
	moreAgents  []string
	moreServers []string

	mu         sync.Mutex
	down       map[string]bool
	stopWorker map[string]func()
	// hook is called for each hook, and answered after each response of a machine.
	hook     func(hook.Hook) error
	answered func(method, body string)
	// intercept serves the requests of restic, if it is set.
	intercept func(next http.Handler, res http.ResponseWriter, req *http.Request)
}

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// certificate writes a self-signed certificate and its key.
func certificate(t *testing.T, name string) pki.Files {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(t, err)
	template := &x509.Certificate{Subject: pkix.Name{CommonName: name}, NotAfter: time.Now().Add(24 * time.Hour), IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}}
	cert, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	must(t, err)
	private, err := x509.MarshalPKCS8PrivateKey(key)
	dir := t.TempDir()
	files := pki.Files{Cert: filepath.Join(dir, "crt"), Key: filepath.Join(dir, "key")}
	must(t, err, os.WriteFile(files.Cert, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert}), 0o600),
		os.WriteFile(files.Key, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: private}), 0o600))
	return files
}

// background runs a function until the test ends or stop is called.
func background(t *testing.T, run func(context.Context) error) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		if err := run(ctx); err != nil {
			t.Error(err)
		}
	})
	stop = func() { cancel(); running.Wait() }
	t.Cleanup(stop)
	return stop
}

func newWorld(t *testing.T) *world {
	t.Parallel()
	return newSerialWorld(t)
}

// newSerialWorld is newWorld for a test that decides itself whether it runs in parallel.
func newSerialWorld(t *testing.T, prepare ...func(*world)) *world {
	program := restictest.Shipped(t)
	need.PrivilegesIfRoot(t)
	w := worldIn(t, t.TempDir(), kinetest.Start(t), prepare...)
	for node := range w.machines {
		w.linkQuickRestic(node, program)
	}
	return w
}

// worldIn returns the world with the files in a directory, and with a datastore. It calls prepare
// before the machines start.
func worldIn(t *testing.T, root string, connect func() *clientv3.Client, prepare ...func(*world)) *world {
	keys := config.Config{DataDir: root + "/keys"}.Paths()
	must(t, os.MkdirAll(keys.TLS, 0o700), os.MkdirAll(root+"/snapshots", 0o700), os.WriteFile(pki.SealingFile(keys), []byte("a key of all servers\n"), 0o600))
	documents := state.New(state.Options{Connect: func() (*clientv3.Client, error) { return connect(), nil }, Paths: keys})
	w := &world{t: t, api: fake.NewSimpleClientset(), stores: repository.NewStores(nil), keys: keys, dir: repository.Location{Server: "server", Path: root + "/snapshots"}, machines: map[string]node.Machine{}, down: map[string]bool{}}
	for _, f := range prepare {
		f(w)
	}

	w.setToken(firstToken)
	w.catalogs = catalog.New(keys, documents, w.stores)
	w.stores.SyncCatalog = w.catalogs.Sync
	mux, serving := http.NewServeMux(), certificate(t, "kube-apiserver")
	(&repository.Endpoint{Documents: documents, Stores: w.stores, Identify: nameOfClient}).Register(mux.Handle)
	pair, err := tls.LoadX509KeyPair(serving.Cert, serving.Key)
	must(t, err)
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(res http.ResponseWriter, req *http.Request) {
		w.mu.Lock()
		intercept := w.intercept
		w.mu.Unlock()
		if intercept != nil {
			intercept(mux, res, req)
		} else {
			mux.ServeHTTP(res, req)
		}
	}))
	server.EnableHTTP2, server.TLS = true, &tls.Config{Certificates: []tls.Certificate{pair}, ClientAuth: tls.RequestClientCert}
	must(t, servehttp2.Enable(server.Config))
	server.StartTLS()
	t.Cleanup(server.Close)
	w.url = server.URL

	w.workers = map[string]*node.Worker{}
	w.stopWorker = map[string]func(){}
	for _, name := range slices.Concat(w.serverNames(), []string{"agent"}, w.moreAgents) {
		role := registry.Agent
		if slices.Contains(w.serverNames(), name) {
			role = registry.Server
		}
		data := filepath.Join(root, name)
		must(t, os.MkdirAll(data+"/agent", 0o700))
		w.machines[name] = node.Machine{
			Name: name, CAFile: serving.Cert, Identity: certificate(t, name), Cgroups: data + "/cgroup",
			Paths:     config.Paths{LocalStorage: data + "/storage", VolumeCache: data + "/agent/cache", VolumeHooks: data + "/hooks", Bin: data + "/bin"},
			Restic:    restictest.Program(data + "/bin/restic"),
			ServerURL: w.urlOf,
			Servers:   func() ([]string, error) { return w.serverNames(), nil },
			Exec:      func(_ context.Context, h hook.Hook) error { return w.hook(h) },
			API:       func() (kubernetes.Interface, error) { return w.api, nil },
		}
		w.startWorker(w.machines[name])
		must(t, state.Update(t.Context(), documents, "machines/"+name, func(m *registry.Machine) error {
			*m = registry.Machine{Name: name, Role: role, State: registry.Joined}
			return nil
		}), w.api.Tracker().Add(readyNode(name)))
	}
	mux.Handle(standby.Path, w.standbyEndpoint("server"))
	mux.Handle(volumedir.ExpiryPath, w.standbyEndpoint("server"))
	for _, name := range w.moreServers {
		mux.Handle(serversPath+name+"/", http.StripPrefix(serversPath+name, w.standbyEndpoint(name)))
	}
	w.Cluster = &volumes.Cluster{Client: volumes.NewClient(documents), Kube: w.api, Jobs: job.Caller{Pause: 10 * time.Millisecond}}
	w.Planner = planning.For(w.Cluster)
	w.Keeper = retention.For(w.Cluster)
	w.Lister = volumelist.For(w.Cluster)
	w.Jobs.Send = func(ctx context.Context, method, path string) (string, error) {
		return w.Jobs.SendData(ctx, method, path, nil)
	}
	w.Jobs.SendData = func(ctx context.Context, method, path string, body []byte) (string, error) {
		path, listsVolumes := strings.CutPrefix(path, volumedir.ServerPath)
		node, rest, _ := strings.Cut(strings.TrimPrefix(path, job.ServerPath), "/")
		w.mu.Lock()
		down, answered := w.down[node], w.answered
		w.mu.Unlock()
		if down {
			return "", errors.New("no tunnel")
		}
		response := httptest.NewRecorder()
		if listsVolumes {
			w.storageOf(node).ServeHTTP(response, httptest.NewRequestWithContext(ctx, method, provision.NodePath, nil))
			return response.Body.String(), nil
		}
		w.workerOf(node).ServeHTTP(response, httptest.NewRequestWithContext(ctx, method, job.NodePath+rest, bytes.NewReader(body)))
		if answered != nil {
			answered(method, response.Body.String())
		}
		return response.Body.String(), nil
	}
	return w
}

func (w *world) storageOf(node string) provision.Volumes {
	return provision.NewVolumes(w.machines[node].Paths.LocalStorage)
}

// lead runs a leader in an epoch.
func (w *world) lead(epoch fencing.Epoch) (stop func()) {
	return background(w.t, newController(w.Cluster, w.dir, epoch).run)
}

func (w *world) setDown(node string, down bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.down[node] = down
}

func (w *world) setIntercept(f func(next http.Handler, res http.ResponseWriter, req *http.Request)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.intercept = f
}

// evict removes a machine as kelp node evict does.
func (w *world) evict(node string) {
	w.setDown(node, true)
	must(w.t, registry.Evict(w.t.Context(), w.Documents, node, time.Now()), w.api.CoreV1().Nodes().Delete(w.t.Context(), node, metav1.DeleteOptions{}))
}

// provision creates the claim shop/NAME with a volume that contains a file, and returns its directory.
func (w *world) provision(name, node, content string) string {
	t := operation.Transfer{Claim: "shop/" + name, Volume: "pvc-" + string(uuid.NewUUID()), Shape: volumedir.Shape{Class: "local-path", Bytes: 1 << 20}}
	claim, storage := t.NewClaim(), w.machines[node].Paths.LocalStorage
	claim.UID = uuid.NewUUID()
	dir := filepath.Join(storage, volumedir.Name(t.Volume, "shop", name))
	pv := &corev1.PersistentVolume{ObjectMeta: metav1.ObjectMeta{Name: t.Volume}, Spec: corev1.PersistentVolumeSpec{
		ClaimRef: &corev1.ObjectReference{Namespace: "shop", Name: name, UID: claim.UID}, PersistentVolumeSource: corev1.PersistentVolumeSource{Local: &corev1.LocalVolumeSource{}},
	}}
	volumedir.Place(pv, node, dir)
	must(w.t, os.MkdirAll(dir, 0o777), volumedir.At(storage).Mark(filepath.Base(dir)), w.api.Tracker().Add(claim), w.api.Tracker().Add(pv))
	w.write(dir, content)
	return dir
}

func (w *world) write(dir, content string) {
	must(w.t, os.WriteFile(filepath.Join(dir, "file"), []byte(content), 0o644))
}

// runningPod returns a pod without a controller that uses claims.
func runningPod(name, node string, annotations map[string]string, claims ...string) *corev1.Pod {
	pod := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: name, UID: types.UID(name + "-uid"), Annotations: annotations},
		Spec:       corev1.PodSpec{NodeName: node, Containers: []corev1.Container{{Name: "main"}, {Name: "side"}}},
		Status: corev1.PodStatus{Phase: corev1.PodRunning, ContainerStatuses: []corev1.ContainerStatus{
			{Name: "side", ContainerID: "containerd://side-id"}, {Name: "main", ContainerID: "containerd://main-id"},
		}},
	}
	for _, claim := range claims {
		pod.Spec.Volumes = append(pod.Spec.Volumes, corev1.Volume{VolumeSource: corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: claim}}})
	}
	return pod
}

// backUp creates a set, and checks how many volumes it has.
func (w *world) backUp(name string, want int) volumes.Set {
	w.t.Helper()
	set, err := w.Backup(w.t.Context(), operation.BackupRequest{Name: name, To: w.dir}, nil)
	if err != nil || set.Volumes != want {
		w.t.Fatalf("set %s has %d volumes, want %d: %+v, %v", name, set.Volumes, want, set.Lacking, err)
	}
	return set
}

// expect checks that pods can mount the claim shop/NAME on a node and find the content. It returns the
// directory.
func (w *world) expect(name, node, content string) string {
	w.t.Helper()
	claim, err := w.api.CoreV1().PersistentVolumeClaims("shop").Get(w.t.Context(), name, metav1.GetOptions{})
	must(w.t, err)
	pv, err := w.api.CoreV1().PersistentVolumes().Get(w.t.Context(), claim.Spec.VolumeName, metav1.GetOptions{})
	must(w.t, err)
	v, err := volumedir.At(w.machines[node].Paths.LocalStorage).Of(volumedir.PathOf(pv)).Inspect(filepath.Base(volumedir.PathOf(pv)))
	must(w.t, err, v.Err())
	got, err := os.ReadFile(filepath.Join(volumedir.PathOf(pv), "file"))
	if on := pv.Spec.NodeAffinity.Required.NodeSelectorTerms[0].MatchExpressions[0].Values[0]; on != node || v.Path != volumedir.PathOf(pv) || string(got) != content {
		w.t.Fatalf("claim %s has %q in %s on %s, want %q on %s: %v", name, got, volumedir.PathOf(pv), on, content, node, err)
	}
	return v.Path
}

// settle waits until no operation is active.
func (w *world) settle() {
	w.t.Helper()
	must(w.t, poll.Until(w.t.Context(), 10*time.Minute, func(ctx context.Context) error {
		all, err := w.Operations.List(ctx)
		for _, op := range all {
			if op.Active() {
				return errors.New(op.Name + ": " + op.Progress)
			}
		}
		return err
	}))
}

// expectFiles checks how many files match a pattern.
func expectFiles(t *testing.T, pattern string, want int) {
	t.Helper()
	if found, _ := filepath.Glob(pattern); len(found) != want {
		t.Errorf("%s matches %v, want %d files", pattern, found, want)
	}
}

func expectError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("the error is %v, want one with %q", err, text)
	}
}

// addFrozenPod adds the pod db on the agent, whose backups freeze it. It returns the file that freezes it.
func (w *world) addFrozenPod(annotations map[string]string) string {
	pod := runningPod("db", "agent", map[string]string{"backup.kelp.io/freeze": "true", hook.FreezeTimeoutAnnotation: "10m"}, "data")
	maps.Copy(pod.Annotations, annotations)
	must(w.t, w.api.Tracker().Add(pod))
	return addCgroup(w.t, w.machines["agent"])
}

// transferTo returns a transfer of a claim's volume to a node.
func (w *world) transferTo(claim, target string) operation.Transfer {
	all, err := w.Volumes(w.t.Context())
	must(w.t, err)
	i := slices.IndexFunc(all, func(v volumes.Volume) bool { return v.Name() == claim })
	t, err := w.TransferOf(w.t.Context(), all[i])
	must(w.t, err)
	t.Target = target
	return t
}

// restoreOfNewest returns the restore of shop/data on the agent from its newest backup.
func (w *world) restoreOfNewest() operation.Transfer {
	t, r := w.transferTo("shop/data", "agent"), w.onlyRepository()
	t.Repository, t.Backup = r.Name, r.Backups[len(r.Backups)-1]
	return t
}

func addCgroup(t *testing.T, m node.Machine) string {
	dir := filepath.Join(m.Cgroups, "kubepods.slice", "kubepods-poddb_uid.slice")
	must(t, os.MkdirAll(dir, 0o700), os.WriteFile(m.Cgroups+"/cgroup.controllers", nil, 0o600),
		os.WriteFile(dir+"/cgroup.events", []byte("populated 1\nfrozen 1\n"), 0o600), os.WriteFile(dir+"/cgroup.freeze", []byte("0"), 0o600))
	return dir + "/cgroup.freeze"
}

func expectContent(t *testing.T, file, want string) {
	t.Helper()
	if got, err := os.ReadFile(file); strings.TrimSpace(string(got)) != want {
		t.Errorf("%s contains %q, want %q: %v", file, got, want, err)
	}
}
