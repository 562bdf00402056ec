package network

import (
	"context"
	"encoding/json"
	"net"
	"reflect"

	"github.com/flannel-io/flannel/pkg/ip"
	"github.com/flannel-io/flannel/pkg/lease"
	"github.com/flannel-io/flannel/pkg/subnet"
	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/kubewatch"
	"github.com/kelp-project/kelp/pkg/internal/nodecache"
)

// unwatched is the name of a backend for which flannel's subnet manager does not watch Nodes.
const unwatched config.NetworkBackend = "alloc"

// nodeLeases is flannel's subnet manager, except that it gets the leases from a cache with small
// Nodes. Flannel's own stores whole Nodes, and waits a second for them.
type nodeLeases struct {
	subnet.Manager
	conf  *subnet.Config
	nodes *nodecache.Cache
}

// GetNetworkConfig implements subnet.Manager.
func (m *nodeLeases) GetNetworkConfig(context.Context) (*subnet.Config, error) { return m.conf, nil }

// WatchLeases implements subnet.Manager. It sends the lease of each Node, and its changes, until ctx
// ends.
func (m *nodeLeases) WatchLeases(ctx context.Context, receiver chan []lease.LeaseWatchResult) error {
	defer close(receiver)
	nodes, err := m.nodes.Open(ctx)
	if err != nil {
		return err
	}
	defer nodes.Close()
	events := make(chan lease.Event)
	send := func(kind lease.EventType, l lease.Lease, found bool) {
		if !found {
			return
		}
		select {
		case events <- lease.Event{Type: kind, Lease: l}:
		case <-ctx.Done():
		}
	}
	kubewatch.OnChange(nil, nodes.Informer(), func(before, after *corev1.Node) {
		old, existed := m.leaseOf(before)
		if after == nil {
			send(lease.EventRemoved, old, existed)
		} else if l, found := m.leaseOf(after); before == nil || !reflect.DeepEqual(old, l) {
			send(lease.EventAdded, l, found)
		}
	})
	for {
		select {
		case e := <-events:
			receiver <- []lease.LeaseWatchResult{{Events: []lease.Event{e}}}
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// leaseOf returns the lease that flannel has written into a Node, if there is one for each address
// family of the network.
func (m *nodeLeases) leaseOf(n *corev1.Node) (l lease.Lease, found bool) {
	if n == nil || n.Annotations[annotationPrefix+"/kube-subnet-manager"] != "true" {
		return l, false
	}
	l.Attrs.BackendType = n.Annotations[annotationPrefix+"/backend-type"]
	for _, text := range n.Spec.PodCIDRs {
		_, cidr, err := net.ParseCIDR(text)
		if err != nil {
			return l, false
		}
		if isIPv4 := cidr.IP.To4() != nil; isIPv4 && m.conf.EnableIPv4 {
			l.Subnet = ip.FromIPNet(cidr)
		} else if !isIPv4 && m.conf.EnableIPv6 {
			l.IPv6Subnet = ip.FromIP6Net(cidr)
		}
	}
	if m.conf.EnableIPv4 {
		address, err := ip.ParseIP4(n.Annotations[annotationPrefix+"/public-ip"])
		if err != nil || l.Subnet.Empty() {
			return l, false
		}
		l.EnableIPv4, l.Attrs.PublicIP = true, address
		l.Attrs.BackendData = json.RawMessage(n.Annotations[annotationPrefix+"/backend-data"])
	}
	if m.conf.EnableIPv6 {
		address, err := ip.ParseIP6(n.Annotations[annotationPrefix+"/public-ipv6"])
		if err != nil || l.IPv6Subnet.Empty() {
			return l, false
		}
		l.EnableIPv6, l.Attrs.PublicIPv6 = true, address
		l.Attrs.BackendV6Data = json.RawMessage(n.Annotations[annotationPrefix+"/backend-v6-data"])
	}
	return l, true
}
