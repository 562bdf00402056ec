package metricsapi

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"sync/atomic"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	corelisters "k8s.io/client-go/listers/core/v1"
	"k8s.io/client-go/tools/cache"
	kubelet "k8s.io/kubernetes/pkg/kubelet/client"
)

func nodeLister(t *testing.T, ready map[string]corev1.ConditionStatus) corelisters.NodeLister {
	t.Helper()
	indexer := cache.NewIndexer(cache.MetaNamespaceKeyFunc, cache.Indexers{})
	for name, status := range ready {
		node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name}}
		node.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: status}}
		if err := indexer.Add(node); err != nil {
			t.Fatal(err)
		}
	}
	return corelisters.NewNodeLister(indexer)
}

func TestKubeletsAreReadOnlyOnDemand(t *testing.T) {
	t.Parallel()
	nodes := nodeLister(t, map[string]corev1.ConditionStatus{
		"healthy": corev1.ConditionTrue, "starting": corev1.ConditionTrue, "failing": corev1.ConditionFalse, "unreachable": corev1.ConditionUnknown,
	})
	reads := map[string]*atomic.Int32{"healthy": {}, "starting": {}, "failing": {}, "unreachable": {}, "unknown": {}}
	k := newKubelets(nodes, func(node string) (*usage, error) {
		reads[node].Add(1)
		switch node {
		case "failing":
			return nil, errors.New("connection refused")
		case "starting":
			return &usage{}, nil
		}
		return &usage{node: corev1.ResourceList{}}, nil
	})
	for range 3 {
		found := k.usage([]string{"healthy", "starting", "failing", "unreachable", "unknown"})
		if len(found) != 2 || found["healthy"] == nil || found["starting"] == nil {
			t.Errorf("got the usage of %v", found)
		}
	}
	for node, want := range map[string]int32{"healthy": 1, "starting": 3, "failing": 1, "unreachable": 0, "unknown": 0} {
		if got := reads[node].Load(); got != want {
			t.Errorf("the kubelet of node %s was read %d times, want %d", node, got, want)
		}
	}
}

type connections struct{ address *url.URL }

func (c connections) GetConnectionInfo(_ context.Context, node types.NodeName) (*kubelet.ConnectionInfo, error) {
	if node != "one" {
		return nil, errors.New("unknown node")
	}
	return &kubelet.ConnectionInfo{Scheme: c.address.Scheme, Hostname: c.address.Hostname(), Port: c.address.Port(), Transport: http.DefaultTransport}, nil
}

func TestSummaryOfKubeletIsRead(t *testing.T) {
	t.Parallel()
	status := http.StatusOK
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.String() != "/stats/summary?only_cpu_and_memory=true" {
			t.Errorf("requested %s", r.URL)
		}
		w.WriteHeader(status)
		_, _ = fmt.Fprintf(w, `{"node": {%s}, "pods": [%s]}`, measured("10", 1_000_000, 9e9, 1<<30), podStats("web", measured("09", 1_000_000, 5e9, 1<<20)))
	}))
	defer server.Close()
	address, err := url.Parse(server.URL)
	if err != nil {
		t.Fatal(err)
	}
	u, err := read(t.Context(), connections{address}, "one")
	if err != nil || u.node.Cpu().String() != "1m" || len(u.pods) != 1 {
		t.Errorf("got %+v, %v", u, err)
	}
	status = http.StatusForbidden
	if u, err := read(t.Context(), connections{address}, "one"); u != nil || err == nil {
		t.Errorf("with status 403, got %+v, %v", u, err)
	}
	redirecting := httptest.NewServer(http.RedirectHandler(server.URL+"/other-node", http.StatusFound))
	defer redirecting.Close()
	if address, err = url.Parse(redirecting.URL); err != nil {
		t.Fatal(err)
	}
	if _, err := read(t.Context(), connections{address}, "one"); err == nil {
		t.Error("a kubelet can redirect requests of the API server")
	}
	if _, err := read(t.Context(), connections{address}, "other"); err == nil {
		t.Error("read an unknown node")
	}
}
