package servicelb

import (
	"cmp"
	"context"
	"maps"
	"net/netip"
	"slices"

	"github.com/containerd/log"
	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/node/floating"
)

// openPlan watches the candidates of floating addresses until stop is called, if there can be some.
func (c *Controller) openPlan(ctx context.Context, changed func()) (stop func()) {
	if len(c.cfg.Network.LoadBalancerAddresses) > 0 {
		c.plan, stop = floating.OpenStore(ctx, c.client, changed)
		return stop
	}
	// Nodes have the previous value of the setting until they restart.
	if err := floating.Withdraw(ctx, c.client); err != nil && ctx.Err() == nil {
		log.G(ctx).WithError(err).Warn("failed to withdraw floating addresses")
	}
	return func() {}
}

// Withdraw makes the nodes release the addresses of Services, so that another load balancer can
// have them.
func (c *Controller) Withdraw(ctx context.Context) error {
	client, err := kubeclient.New(c.opts.Kubeconfig)
	if err != nil {
		return err
	}
	return floating.Withdraw(ctx, client)
}

// announce writes the candidates of the floating addresses, and adds their conflicts to the decisions.
func (c *Controller) announce(ctx context.Context, v view, decisions map[*corev1.Service]decision) error {
	if c.plan == nil {
		return nil
	}
	addresses := v.floatingAddresses(decisions, c.plan.Read().Services)
	v.reportUnserved(addresses, decisions)
	return c.plan.WriteServices(ctx, addresses)
}

// floatingAddresses returns the addresses of the pool that Services have and nodes can announce,
// sorted. A router must send the others to the nodes.
func (v view) floatingAddresses(decisions map[*corev1.Service]decision, previous []floating.Address) []floating.Address {
	services, more := map[netip.Addr][]*corev1.Service{}, pool{view: v}
	for s, d := range decisions {
		for _, text := range d.addresses {
			if ip, err := netip.ParseAddr(text); err == nil && more.contains(ip) {
				services[ip] = append(services[ip], s)
			}
		}
	}
	if len(services) == 0 {
		return nil
	}
	reports := map[string]floating.Report{}
	for _, n := range v.nodes {
		reports[n.Name] = floating.ReportOf(n)
		// What an agent states about itself must not turn off a Service. If it really has the address,
		// the candidates find that out with their probes.
		if !isServer(n) {
			continue
		}
		for _, own := range n.Status.Addresses {
			if ip, err := netip.ParseAddr(own.Address); err == nil && own.Type == corev1.NodeInternalIP {
				delete(services, ip)
			}
		}
	}
	byIP := make(map[netip.Addr]floating.Address, len(previous))
	for _, a := range previous {
		byIP[a.IP] = a
	}
	var list []floating.Address
	for _, ip := range slices.SortedFunc(maps.Keys(services), netip.Addr.Compare) {
		if !slices.ContainsFunc(v.nodes, func(n *corev1.Node) bool { return reports[n.Name].Reaches(ip) }) {
			continue
		}
		before := byIP[ip]
		before.IP = ip
		sorted := bySeniority(services[ip], before)
		a := floatingAddress(ip, sorted)
		a.Candidates = floating.Choose(before, v.eligibleFor(ip, sorted, reports))
		list = append(list, a)
	}
	return list
}

// floatingAddress returns an address with the names and ports of its Services. The first is its owner.
func floatingAddress(ip netip.Addr, services []*corev1.Service) floating.Address {
	a := floating.Address{IP: ip, Owner: nameOf(services[0])}
	for _, s := range services {
		a.Services = append(a.Services, nameOf(s))
		for _, p := range portsOf(s) {
			a.Ports = append(a.Ports, floating.Port{Protocol: p.Protocol, Number: uint16(p.Number)})
		}
	}
	slices.Sort(a.Services)
	slices.SortFunc(a.Ports, func(p, q floating.Port) int {
		return cmp.Or(cmp.Compare(p.Number, q.Number), cmp.Compare(p.Protocol, q.Protocol))
	})
	return a
}
