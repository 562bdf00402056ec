package paths

import (
	"cmp"
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kelp-project/kelp/pkg/internal/nodefacts"
	"github.com/kelp-project/kelp/pkg/node/peers"
)

// findSevered returns the nodes that are silent here, although they stay ready. They run, and only the way
// between the two machines is broken.
func (c *Checker) findSevered(ctx context.Context, nodes []*corev1.Node, now time.Time) sets.Set[string] {
	silent := slices.DeleteFunc(slices.Clone(nodes), func(n *corev1.Node) bool {
		return !nodefacts.Ready(n) || c.in.PeerState(n.Name) != peers.Silent
	})
	before := c.silentSince
	c.silentSince = map[string]time.Time{}
	if len(silent) == 0 || !c.apiResponds(ctx) { // without it, a dead node stays ready
		return nil
	}
	severed := sets.New[string]()
	for _, n := range silent {
		c.silentSince[n.Name] = cmp.Or(before[n.Name], now)
		if now.Sub(c.silentSince[n.Name]) >= grace {
			severed.Insert(n.Name)
		}
	}
	return severed
}

// apiResponds reports whether a read works that needs a quorum.
func (c *Checker) apiResponds(ctx context.Context) bool {
	client, err := c.in.Connect()
	if err != nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, 2*probeTimeout)
	defer cancel()
	_, err = client.CoreV1().Nodes().Get(ctx, c.cfg.Node.Name, metav1.GetOptions{})
	return err == nil
}

// trySevered tries the pods of such a node, because a firewall can drop only the probes of its machine.
func (t trial) trySevered(ctx context.Context, p peer) Result {
	r := p.result()
	if t.pod.attempt(ctx, request("tcp", r.Address, "")) == nil {
		return r.is(Works, "")
	}
	r.obstacle.remedy = "repair the network or the VPN between " + t.cfg.Node.Name + " and " + p.name + ", and check their firewalls"
	return r.is(Fails, "that node is ready, but does not respond to this machine")
}
