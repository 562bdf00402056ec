package paths

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"syscall"

	"github.com/kelp-project/kelp/pkg/node/firewall"
	"github.com/kelp-project/kelp/pkg/node/peers"
)

// trial tries the paths of one IP family once.
type trial struct {
	*Checker
	host  firewall.Host
	cidr  netip.Prefix // of this node's pods
	peers []peer
	dead  func(node string) bool
	rules func() firewall.Rules // reads them at the first call
	asked bool                  // a user waits for the result
}

func (t trial) tryService(ctx context.Context, s service) Result {
	r := Result{To: s.title}
	o, list := t.in.Service(s.NamespacedName)
	if o == nil {
		return t.withoutEndpoints(r, s)
	}
	all := s.target(o, list, t.cidr.Addr().Is4(), t.dead)
	if r.Address = all.address; !r.Address.IsValid() {
		return r.is(Skipped, "its Service has no such address")
	}
	needed := all
	if s.local {
		needed = all.within(t.cidr)
	}
	if len(all.ready)+len(all.unready) > 0 {
		t.deployed.Store(s, true)
	}
	switch {
	case len(needed.ready) > 0:
	case len(needed.unready) > 0:
		r.obstacle = t.inFirewall(t.kubeletProbe(needed.unready[0]))
		return r.is(Waiting, "its pods are not ready: see kelp kubectl -n "+s.Namespace+" get pods")
	case t.asked && t.hasPod(ctx, o):
		return r.is(Waiting, "its pod on this node has not started: see kelp kubectl -n "+s.Namespace+" get pods")
	case len(all.ready) == 0:
		return t.withoutEndpoints(r, s)
	}
	return t.tryTarget(ctx, r, s, all)
}

func (t trial) withoutEndpoints(r Result, s service) Result {
	_, deployed := t.deployed.Load(s)
	expected := !deployed && !t.cfg.Disabled(s.component) && t.clusterIsNew()
	if s == api || expected {
		return r.is(Waiting, "its Service has no endpoints yet")
	}
	return r.is(Skipped, "it has no running pods")
}

func (t trial) tryTarget(ctx context.Context, r Result, s service, to target) Result {
	domain := t.cfg.Network.ClusterDomain
	err := t.pod.attempt(ctx, request(s.protocol, to.address, domain))
	if err == nil {
		return r.is(Works, "")
	}
	endpoints := firstFew(slices.Concat(to.within(t.cidr).ready, to.ready), maxPeers)
	r.obstacle = t.findObstacle(firewall.Packet{Protocol: s.protocol, Service: to.address}, endpoints...)
	switch {
	case r.obstacle.certain:
	case s != api && t.hasPolicies(s.Namespace):
		return r.is(Skipped, "a NetworkPolicy in "+s.Namespace+" may admit only some pods")
	case attempt(ctx, request(s.protocol, endpoints[0], domain)) != nil:
		return r.is(Waiting, fmt.Sprintf("its endpoint %s does not respond to the node either", endpoints[0]))
	}
	return r.is(Fails, err.Error())
}

func (p peer) result() Result {
	return Result{To: "pods of node " + p.name, Address: netip.AddrPortFrom(podAddress(p.pods), podPort), peer: p.name}
}

func (t trial) tryPeer(ctx context.Context, p peer) Result {
	r := p.result()
	err := t.pod.attempt(ctx, request("tcp", r.Address, ""))
	if err == nil {
		return t.tryFullSize(ctx, r)
	}
	kubeletErr := attempt(ctx, request("tcp", p.kubelet, ""))
	if errors.Is(kubeletErr, syscall.ECONNREFUSED) {
		return r.is(Skipped, "kelp does not run there")
	}
	r.obstacle = t.findObstacle(firewall.Packet{Protocol: "tcp"}, r.Address)
	filtered := errors.Is(kubeletErr, errNoResponse) && t.in.PeerState(p.name) == peers.Alive
	if kubeletErr != nil && !filtered && !r.obstacle.certain {
		return r.is(Skipped, "the node does not respond")
	}
	if r.obstacle.cause == "" {
		r.obstacle.remedy = fmt.Sprintf("run kelp doctor on %s, and allow %s in firewalls between the machines", p.name, t.tunnel())
	} else if !r.obstacle.certain {
		r.obstacle.cause += fmt.Sprintf(", or a firewall elsewhere drops %s", t.tunnel())
	}
	return r.is(Fails, err.Error())
}

func (t trial) tryFullSize(ctx context.Context, r Result) Result {
	full := t.pod.node.MTU
	size := t.pod.largestEcho(ctx, r.Address.Addr())
	switch size {
	case full:
		return r.is(Works, "")
	case 0:
		return r.is(Works, "packets of full size were not tried, because ICMP gets no response")
	}
	if r.obstacle = t.inFirewall(t.packets(firewall.Packet{Protocol: "icmp", Length: full}, r.Address)); !r.obstacle.certain {
		r.obstacle = t.inMTU(size)
	}
	return r.is(Fails, fmt.Sprintf("packets of %d bytes get lost", full))
}
