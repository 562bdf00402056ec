package certificates

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"syscall"
	"testing"
	"time"

	"github.com/mholt/acmez/v3/acme"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/fake"
	k8stesting "k8s.io/client-go/testing"

	"github.com/kelp-project/kelp/pkg/gateway/documents"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

func TestSolverWaitsForPodsThatServeTheChallenge(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	s := newSolver(c.kube)
	challenge := acme.Challenge{Token: "token", KeyAuthorization: "token.key", Identifier: acme.Identifier{Type: "dns", Value: app}}
	// A pod that does not respond within the timeout counts as unreachable, so a busy machine needs more time.
	s.timeout = 100 * time.Millisecond
	if err := poll.Until(t.Context(), limit, func(ctx context.Context) error {
		s.timeout *= 2
		if err := s.Wait(ctx, challenge); !errors.Is(err, errNotServed) {
			return fmt.Errorf("without the response, Wait returns %q", fmt.Sprint(err))
		}
		return nil
	}); err != nil {
		t.Error(err)
	}
	if err := s.Present(t.Context(), challenge); err != nil {
		t.Fatal(err)
	}
	s.timeout = limit
	if err := s.Wait(t.Context(), challenge); err != nil {
		t.Error(err)
	}
	if err := s.CleanUp(t.Context(), challenge); err != nil {
		t.Error(err)
	}
	if left, err := documents.List(t.Context(), c.kube, challengeSource); err != nil || len(left) != 0 {
		t.Errorf("%d challenges are left, %v", len(left), err)
	}

	// This server may not reach a pod that the ACME server reaches.
	// The pod stays open, because a parallel test could get its port and respond.
	s.pods.Transport = &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) { return nil, syscall.ECONNREFUSED }}
	s.timeout, s.unreachableWait = time.Hour, 0 // it must not wait for the timeout
	limited, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	if err := s.Wait(limited, challenge); err != nil {
		t.Errorf("with an unreachable pod: %v", err)
	}
	if err := c.kube.DiscoveryV1().EndpointSlices(routing.Namespace).Delete(t.Context(), "gateway-1", metav1.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	if pods, err := s.addresses(t.Context()); !errors.Is(err, errNoPods) {
		t.Errorf("the pods are %v, %v", pods, err)
	}
}

// A validation reaches any pod that is ready by then, and a failure delays the next order for minutes.
func TestSolverFailsWithoutPodsToCheck(t *testing.T) {
	t.Parallel()
	challenge := acme.Challenge{Token: "token", KeyAuthorization: "token.key", Identifier: acme.Identifier{Type: "dns", Value: app}}
	for name, fault := range map[string]k8stesting.ReactionFunc{
		// A kubelet that restarts can report its pods as not ready for a few seconds.
		"no pod is ready": func(k8stesting.Action) (bool, runtime.Object, error) {
			return true, &discoveryv1.EndpointSliceList{}, nil
		},
		"the API is down": func(k8stesting.Action) (bool, runtime.Object, error) {
			return true, nil, syscall.ECONNREFUSED
		},
	} {
		client := fake.NewClientset()
		client.PrependReactor("list", "endpointslices", fault)
		s := newSolver(client)
		s.timeout = 200 * time.Millisecond
		if err := s.Wait(t.Context(), challenge); err == nil {
			t.Errorf("%s, but Wait succeeds", name)
		}
	}
}
