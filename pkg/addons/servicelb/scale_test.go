package servicelb

import (
	"errors"
	"fmt"
	"net/http"
	"testing"
	"testing/synctest"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	clienttesting "k8s.io/client-go/testing"
)

// A Service that waits for a port on one node must not cost more in a large cluster.
func TestOnlyNodesInQuestionAreChecked(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		for _, size := range []int{2, 500} {
			others := make([]string, 0, size)
			for i := range size {
				others = append(others, fmt.Sprintf("10.1.%d.%d", i/250, i%250))
			}
			w := newFixture(t, service("web", 0, 22, has(22, others...)))
			for _, address := range others {
				if err := w.nodes.Add(node("node-"+address, "InternalIP="+address)); err != nil {
					t.Fatal(err)
				}
			}
			w.syncOnce(t)
			lists := 0
			for _, a := range w.client.Actions() {
				if l, ok := a.(clienttesting.ListAction); ok && l.GetResource().Resource == "pods" {
					lists++
					if got := l.GetListRestrictions().Fields.String(); got != "spec.nodeName=one" {
						t.Errorf("with %d nodes, pods were listed with field selector %q", size, got)
					}
				}
			}
			if len(w.asked) != 1 || lists != 1 {
				t.Errorf("with %d nodes, %d nodes were asked, and pods listed %d times; want one each", size, len(w.asked), lists)
			}
			if got := len(w.service(t, "web").Status.LoadBalancer.Ingress); got != size {
				t.Errorf("the Service has %d of %d addresses", got, size)
			}
		}
	})
}

func TestUnresponsiveNodesAreAskedLessOften(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newFixture(t, service("web", 0, 80))
		w.status = http.StatusNotFound
		for range 5 {
			if waiting, _ := w.syncOnce(t); !waiting {
				t.Error("the Service does not wait for the node")
			}
		}
		if len(w.asked) != 1 {
			t.Errorf("the node was asked %d times within %s", len(w.asked), retryInterval)
		}
		var r report
		for range 10 {
			if next := r.next(nil, errors.New("unreachable"), reportAge); next.pause < r.pause || next.pause > maxPause {
				t.Errorf("after a pause of %s follows one of %s", r.pause, next.pause)
			} else {
				r = next
			}
		}
		if r = r.next(&usage{}, nil, reportAge); r.pause != 0 {
			t.Error("the pause remains after a response")
		}
	})
}

func TestOnlyEndpointsOfLocalTrafficMatter(t *testing.T) {
	t.Parallel()
	w := newFixture(t)
	for _, s := range []*corev1.Service{service("local", 0, 80, local), service("cluster", 0, 81)} {
		if err := w.services.Add(s); err != nil {
			t.Fatal(err)
		}
	}
	slice := func(service string, ready ...string) *discoveryv1.EndpointSlice {
		s := &discoveryv1.EndpointSlice{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Labels: map[string]string{discoveryv1.LabelServiceName: service}}}
		for _, node := range ready {
			s.Endpoints = append(s.Endpoints, discoveryv1.Endpoint{NodeName: &node})
		}
		return s
	}
	for name, c := range map[string]struct {
		before, now *discoveryv1.EndpointSlice
		want        bool
	}{
		"another pod on the same node": {slice("local", "one"), slice("local", "one", "one"), false},
		"a pod on another node":        {slice("local", "one"), slice("local", "one", "two"), true},
		"a new slice":                  {nil, slice("local", "one"), true},
		"a deleted slice":              {slice("local", "one"), nil, true},
		"traffic to all nodes":         {nil, slice("cluster", "one"), false},
		"no load balancer":             {nil, slice("other", "one"), false},
	} {
		if got := w.matters(c.before, c.now); got != c.want {
			t.Errorf("%s: matters is %v", name, got)
		}
	}
}
