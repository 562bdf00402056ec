package network

import (
	"errors"
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/fake"
	clienttesting "k8s.io/client-go/testing"
)

func TestPublishedAddresses(t *testing.T) {
	t.Parallel()
	podWith := func(phase corev1.PodPhase, ips ...corev1.PodIP) *corev1.Pod {
		return &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: string(phase)}, Status: corev1.PodStatus{Phase: phase, PodIPs: ips}}
	}
	for name, c := range map[string]struct {
		newRange  bool
		listError error
		want      string
	}{
		"known range":        {false, nil, "[10.42.3.2 2001:db8::2] <nil>"},
		"new range":          {true, nil, "[10.42.3.2 2001:db8::2 10.42.3.9] <nil>"},
		"new cluster":        {true, apierrors.NewForbidden(discoveryv1.Resource("endpointslices"), "", errors.New("no role")), "[10.42.3.2 2001:db8::2] <nil>"},
		"endpoints not read": {true, errors.New("timeout"), "[] timeout"},
	} {
		client := fake.NewClientset(
			podWith(corev1.PodRunning, corev1.PodIP{IP: "10.42.3.2"}, corev1.PodIP{IP: "2001:db8::2"}),
			podWith(corev1.PodSucceeded, corev1.PodIP{IP: "10.42.3.3"}),
			&discoveryv1.EndpointSlice{Endpoints: []discoveryv1.Endpoint{{Addresses: []string{"10.42.3.9", "db.example.com"}}}})
		client.PrependReactor("list", "endpointslices", func(clienttesting.Action) (bool, runtime.Object, error) {
			return c.listError != nil, nil, c.listError
		})
		addresses, err := publishedAddresses(t.Context(), client, "one", c.newRange)
		if got := fmt.Sprint(addresses, err); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
