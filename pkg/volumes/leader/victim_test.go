//go:build e2e

package leader

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clienttesting "k8s.io/client-go/testing"

	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/internal/hook"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

// The variables that make a test process a victim.
const victimRoot, victimDatastore = "KELP_TEST_VICTIM_ROOT", "KELP_TEST_VICTIM_DATASTORE"

// lastWrite is what the pod writes when it is deleted.
const lastWrite version = "last"

// victim is a process that kills itself after the first effect that no victim before it was killed after.
type victim struct {
	t    *testing.T
	root string

	mu     sync.Mutex
	at     string         // the operation and its step
	counts map[string]int // of the effects
}

// killsIn returns the effects after which victims were killed.
func killsIn(root string) (kills []string) {
	_, _ = atomicfile.ReadJSON(root+"/kills.json", &kills) // missing at first
	return kills
}

// enter notes the operation and the step to which the next effects belong.
func (v *victim) enter(op operation.Operation) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.at = string(op.Kind); op.Transfer != nil {
		v.at += " " + string(op.Transfer.Step)
	}
}

// after is called after each effect. Only the first occurrences of one in a step count, up to limit.
func (v *victim) after(effect string, limit int) {
	v.mu.Lock()
	defer v.mu.Unlock()
	effect = v.at + ": " + effect
	if v.counts[effect]++; v.at == "" || v.counts[effect] > limit {
		return
	}
	if kills, this := killsIn(v.root), fmt.Sprint(effect, " #", v.counts[effect]); !slices.Contains(kills, this) {
		if err := atomicfile.WriteJSON(v.root+"/kills.json", append(kills, this)); err != nil {
			v.t.Error(err)
			return
		}
		_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
		select {}
	}
}

// watchDatastore is a gRPC interceptor that reports writes.
func (v *victim) watchDatastore(ctx context.Context, method string, req, res any, conn *grpc.ClientConn, send grpc.UnaryInvoker, opts ...grpc.CallOption) error {
	err := send(ctx, method, req, res, conn, opts...)
	txn, writes := req.(*etcdserverpb.TxnRequest)
	if err != nil || !writes {
		return err
	}
	put := txn.Success[0].GetRequestPut()
	switch dir := path.Dir(strings.TrimPrefix(string(put.GetKey()), "/kelp/")); dir {
	case operation.Dir:
		var doc struct{ Content operation.Operation }
		err = json.Unmarshal(put.Value, &doc)
		op, t := doc.Content, cmp.Or(doc.Content.Transfer, &operation.Transfer{})
		v.enter(op)
		v.after(fmt.Sprintf("operation with %d pods, saved %t, active %t", len(t.Pods), t.Saved != nil, op.Active()), 1)
	case repository.Dir:
		var doc struct{ Content repository.Record }
		err = json.Unmarshal(put.Value, &doc)
		r := doc.Content
		if r.Grant == nil {
			r.Grant = &repository.Grant{}
		}
		v.after(fmt.Sprintf("repository with access %d, created %t", r.Grant.Access, r.Created), 2)
	case volumes.SetsDir:
		var doc struct{ Content volumes.Set }
		err = json.Unmarshal(put.Value, &doc)
		v.after(fmt.Sprint("set, finished ", !doc.Content.Finished.IsZero()), 1)
	default:
		v.after("deleted record", 1)
	}
	return err
}

// halfRead is a body that calls a function when its first bytes have been read.
type halfRead struct {
	io.ReadCloser
	then func()
}

func (h halfRead) Read(p []byte) (int, error) {
	n, err := h.ReadCloser.Read(p[:min(len(p), 64)])
	h.then()
	return n, err
}

// watchRestic reports the requests of restic, so that it dies in the middle of its work.
func (v *victim) watchRestic(next http.Handler, res http.ResponseWriter, req *http.Request) {
	parts := strings.Split(strings.TrimPrefix(req.URL.Path, repository.Path), "/")
	request := req.Method + " " + parts[2]
	if request == "POST data" {
		req.Body = halfRead{req.Body, func() { v.after("half of data", 1) }}
	}
	next.ServeHTTP(res, req)
	if req.Method == http.MethodPost || req.Method == http.MethodDelete || request == "GET data" {
		v.after(request, 2)
	}
}

// runVictim works until no operation is active, unless it is killed.
func runVictim(t *testing.T, root, datastore string) {
	v := &victim{t: t, root: root, counts: map[string]int{}}
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{datastore}, DialOptions: []grpc.DialOption{grpc.WithChainUnaryInterceptor(v.watchDatastore)}})
	must(t, err)
	w := worldIn(t, root, func() *clientv3.Client { return client }, func(w *world) {
		w.hook = func(h hook.Hook) error {
			defer v.after("hook "+h.Command[2], 1)
			if h.Command[2] == "lock" {
				return os.WriteFile(root+"/locked", nil, 0o600)
			}
			return atomicfile.Remove(root + "/locked")
		}
		w.intercept = v.watchRestic
		w.answered = func(_, body string) {
			if r := (job.Report{}); json.Unmarshal([]byte(body), &r) == nil && r.Done {
				v.after("job", 5)
			}
		}
	})
	w.loadAPI(root)
	w.api.PrependReactor("*", "*", func(a clienttesting.Action) (bool, runtime.Object, error) {
		effect := a.GetVerb() + " " + a.GetResource().Resource
		if a.GetVerb() == "get" || a.GetVerb() == "list" || effect == "create events" {
			return false, nil, nil
		}
		if dirs, _ := filepath.Glob(root + "/agent/storage/*_data"); effect == "delete pods" {
			must(t, lastWrite.replace(dirs[0]))
		}
		handled, object, err := clienttesting.ObjectReaction(w.api.Tracker())(a)
		w.saveAPI(root)
		v.after(effect, 1)
		return handled, object, err
	})
	all, err := w.Operations.List(t.Context())
	must(t, err)
	for _, op := range all {
		if op.Active() {
			v.enter(op)
		}
	}
	w.lead(fencing.Epoch{})
	w.settle()
}

// storedKinds are the objects that operations change, by resource.
var storedKinds = map[string]string{"persistentvolumes": "PersistentVolume", "persistentvolumeclaims": "PersistentVolumeClaim", "pods": "Pod"}

// saveAPI writes the objects of the API to a directory.
func (w *world) saveAPI(dir string) {
	for resource, kind := range storedKinds {
		list, err := w.api.Tracker().List(corev1.SchemeGroupVersion.WithResource(resource), corev1.SchemeGroupVersion.WithKind(kind), "")
		text, encodeErr := json.Marshal(list)
		must(w.t, err, encodeErr, os.WriteFile(dir+"/"+resource, text, 0o600))
	}
}

// loadAPI replaces the objects of the API with those in a directory.
func (w *world) loadAPI(dir string) {
	for resource, kind := range storedKinds {
		name, tracker := corev1.SchemeGroupVersion.WithResource(resource), w.api.Tracker()
		list, err := tracker.List(name, corev1.SchemeGroupVersion.WithKind(kind), "")
		must(w.t, err, meta.EachListItem(list, func(o runtime.Object) error {
			return tracker.Delete(name, o.(metav1.Object).GetNamespace(), o.(metav1.Object).GetName())
		}), meta.SetList(list, nil))
		_, err = atomicfile.ReadJSON(dir+"/"+resource, list)
		must(w.t, err, meta.EachListItem(list, tracker.Add))
	}
}
