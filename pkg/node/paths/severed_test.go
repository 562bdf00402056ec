package paths

import (
	"strings"
	"testing"
	"time"

	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/kubernetes/fake"

	"github.com/kelp-project/kelp/pkg/node/peers"
)

func TestSilentNodeThatStaysReadyIsReported(t *testing.T) {
	if !isolate(t) {
		return
	}
	c := newCluster(t)
	withoutAPI := c.in.Connect
	c.in.Connect = func() (kubernetes.Interface, error) { return fake.NewClientset(c.nodes[0]), nil }
	c.in.PeerState = func(string) peers.State { return peers.Silent }
	if found := c.findSevered(t.Context(), c.nodes, time.Now().Add(-grace)); len(found) > 0 {
		t.Fatalf("%v can just have died", found)
	}
	c.awaitAllPaths(t) // its pods still respond

	c.onB(t, nft("prerouting", "drop"))
	c.await(t, func(r Report) bool { return r.Problem != nil && strings.Contains(r.Problem.Remedy, "between a and b") })
	c.in.Connect = withoutAPI
	c.await(t, func(r Report) bool { return r.Problem == nil })
}
