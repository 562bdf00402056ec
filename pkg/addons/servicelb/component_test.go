package servicelb

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"
	corelisters "k8s.io/client-go/listers/core/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/cache"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/peer"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/wakeup"
)

// fixture is a Controller with a fake cluster.
type fixture struct {
	*Controller
	client   *fake.Clientset
	services cache.Indexer
	nodes    cache.Indexer
	mu       sync.Mutex // held during a response
	taken    int        // port on which a process of the node listens
	asked    []string   // paths of requests to the node
	slow     string     // path to which the response takes three seconds
	late     wakeup.Signal
	status   int // of the responses, if it is not 200
}

// inMemory is an http.RoundTripper that calls a handler without a network.
type inMemory func(http.ResponseWriter, *http.Request)

func (h inMemory) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	h(w, r)
	return w.Result(), nil
}

// newFixture returns a cluster with one node and these Services. Tests that send requests to the node
// use synctest, so that timeouts and pauses do not expire on a busy machine.
func newFixture(t *testing.T, services ...*corev1.Service) *fixture {
	t.Helper()
	index := func() cache.Indexer {
		return cache.NewIndexer(cache.MetaNamespaceKeyFunc, cache.Indexers{cache.NamespaceIndex: cache.MetaNamespaceIndexFunc})
	}
	w := &fixture{Controller: New(config.Default(), Options{}), client: fake.NewClientset(), services: index(), taken: 22, late: wakeup.New()}
	server := inMemory(func(rw http.ResponseWriter, r *http.Request) {
		if r.URL.Path == w.slow {
			poll.Pause(r.Context(), 3*time.Second)
		}
		w.mu.Lock()
		defer w.mu.Unlock()
		w.asked = append(w.asked, r.URL.Path)
		if w.status != 0 {
			rw.WriteHeader(w.status)
			return
		}
		_, _ = fmt.Fprintf(rw, `[{"port": %d, "protocol": "TCP"}]`, w.taken)
	})
	api := &rest.Config{Host: "http://server.test", WrapTransport: func(http.RoundTripper) http.RoundTripper { return server }}
	client, err := peer.NewNodes(api, func(context.Context) ([]string, error) { return nil, nil })
	if err != nil {
		t.Fatal(err)
	}
	w.nodes = index()
	if err := w.nodes.Add(node("one", "InternalIP=10.0.0.1")); err != nil {
		t.Fatal(err)
	}
	for _, s := range services {
		if err := w.client.Tracker().Add(s); err != nil {
			t.Fatal(err)
		}
	}
	w.Controller.client, w.reports = w.client, &reports{client: client, pods: w.client, late: w.late.Send}
	w.Controller.services, w.Controller.nodes = corelisters.NewServiceLister(w.services), corelisters.NewNodeLister(w.nodes)
	w.Controller.slices = cache.NewIndexer(cache.MetaNamespaceKeyFunc, sliceIndex)
	return w
}

// syncOnce updates the informers' caches and runs sync.
func (w *fixture) syncOnce(t *testing.T) (waiting bool, writes []string) {
	t.Helper()
	list, err := w.client.CoreV1().Services("").List(t.Context(), metav1.ListOptions{})
	if err != nil {
		t.Fatal(err)
	}
	var items []any
	for i := range list.Items {
		items = append(items, &list.Items[i])
	}
	if err := w.services.Replace(items, ""); err != nil {
		t.Fatal(err)
	}
	w.client.ClearActions()
	if waiting, err = w.sync(t.Context()); err != nil {
		t.Fatal(err)
	}
	for _, a := range w.client.Actions() {
		if v := a.GetVerb(); v != "list" && v != "get" && v != "watch" {
			writes = append(writes, v+" "+a.GetResource().Resource)
		}
	}
	return waiting, writes
}

func (w *fixture) service(t *testing.T, name string) *corev1.Service {
	t.Helper()
	s, err := w.client.CoreV1().Services("shop").Get(t.Context(), name, metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestAddressesAreWrittenOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newFixture(t, service("web", 0, 80))
		if waiting, writes := w.syncOnce(t); waiting || strings.Join(writes, ",") != "update services" {
			t.Errorf("first sync: waiting %v, writes %v", waiting, writes)
		}
		want := []corev1.LoadBalancerIngress{{IP: "10.0.0.1", Ports: []corev1.PortStatus{{Port: 80, Protocol: corev1.ProtocolTCP}}}}
		if diff := cmp.Diff(want, w.service(t, "web").Status.LoadBalancer.Ingress); diff != "" {
			t.Error(diff)
		}
		if _, writes := w.syncOnce(t); len(writes) > 0 {
			t.Errorf("second sync writes %v", writes)
		}
		if diff := cmp.Diff([]string{ServerPath + "one"}, w.asked); diff != "" {
			t.Errorf("requests to the node (-want +got):\n%s", diff)
		}
	})
}

func TestConflictIsReportedOnceAndResolved(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newFixture(t, service("web", 0, 22))
		if waiting, writes := w.syncOnce(t); !waiting || strings.Join(writes, ",") != "update services,create events" {
			t.Errorf("first sync: waiting %v, writes %v", waiting, writes)
		}
		const text = "port 22/TCP is used by a process on node one. Choose another port"
		events, err := w.client.CoreV1().Events("shop").List(t.Context(), metav1.ListOptions{})
		if err != nil || len(events.Items) != 1 || events.Items[0].Reason != reasonTaken || !strings.HasPrefix(events.Items[0].Message, text) {
			t.Errorf("events %+v, %v", events, err)
		}
		status := w.service(t, "web").Status
		if c := meta.FindStatusCondition(status.Conditions, corev1.LoadBalancerPortsError); c == nil || !strings.HasPrefix(c.Message, text) || len(status.LoadBalancer.Ingress) > 0 {
			t.Errorf("status %+v", status)
		}
		if waiting, writes := w.syncOnce(t); !waiting || len(writes) > 0 {
			t.Errorf("second sync: waiting %v, writes %v", waiting, writes)
		}
		w.taken = 23
		if waiting, writes := w.syncOnce(t); !waiting || strings.Join(writes, ",") != "update services" {
			t.Errorf("with the port free: waiting %v, writes %v", waiting, writes)
		}
		status = w.service(t, "web").Status
		if meta.IsStatusConditionTrue(status.Conditions, corev1.LoadBalancerPortsError) || len(status.LoadBalancer.Ingress) != 1 {
			t.Errorf("status with the port free %+v", status)
		}
	})
}
