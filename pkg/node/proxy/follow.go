package proxy

import (
	"context"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/containerd/log"
	"golang.org/x/sys/unix"
	"k8s.io/kubernetes/cmd/kube-proxy/app"
	proxyconfig "k8s.io/kubernetes/pkg/proxy/apis/config"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/child"
	"github.com/kelp-project/kelp/pkg/internal/netevents"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/wakeup"
)

// settleTime is the pause after a change of the host. Such changes come in bursts, and kube-proxy
// writes its rules at most once a second.
const settleTime = time.Second

// extend puts providers into kube-proxy, and returns a function that tells them about changes of the
// host, of the settings and of the avoided nodes until ctx ends.
func (p *Proxy) extend(ctx context.Context, s *app.ProxyServer) (follow func()) {
	cfg, avoided := p.cfg, p.in.Avoided
	ranges := newSourceRanges(s.Proxier)
	steer := newSteering(ranges)
	p.steering.Store(steer)
	first := newProvider(steer, cfg.Node.IPs)
	s.Proxier = first
	var nodePorts []netip.Addr
	var reconfigured <-chan struct{}
	configure := func() {
		if h, err := config.DetectHost(); err == nil {
			first.setAddresses(otherAddresses(cfg, h, s.Config.NodePortAddresses))
			nodePorts = nodePortAddresses(cfg, h, s.Config.NodePortAddresses)
		}
		var balanced bool
		balanced, _, reconfigured = p.balanced.Peek()
		ranges.configure(balanced, nodePorts)
	}
	configure()
	return func() {
		var wg sync.WaitGroup
		defer wg.Wait()
		wg.Go(func() { steer.sweeper.run(ctx, steer.stale) })
		if avoided != nil {
			wg.Go(func() { steer.follow(ctx, avoided) })
		}
		missing, changed := wakeup.New(), wakeup.New()
		wg.Go(func() {
			if err := netevents.Missing(ctx, tables(ctx, cfg, s.Config.Mode), missing.Send); err != nil {
				log.G(ctx).WithError(err).Warn("failed to watch rules of Services; they are restored only periodically")
			}
		})
		wg.Go(func() {
			if err := watchAddresses(ctx, cfg, changed.Send); err != nil {
				log.G(ctx).WithError(err).Warn("failed to watch addresses; Services do not respond on new ones")
			}
		})
		for ; ctx.Err() == nil; poll.Pause(ctx, settleTime) {
			select {
			case <-ctx.Done():
			case <-changed:
				configure()
			case <-reconfigured:
				configure()
			case <-missing: // also before kube-proxy has written them for the first time
				log.G(ctx).Debug("writing missing rules of Services")
				first.rewrite()
			}
		}
	}
}

// tables returns the tables of nftables that contain the rules of kube-proxy in a mode.
func tables(ctx context.Context, cfg config.Config, mode proxyconfig.ProxyMode) []netevents.Table {
	t := netevents.Table{Name: "kube-proxy", Chain: "services"}
	if mode != proxyconfig.ProxyModeNFTables {
		version, _ := child.Output(ctx, "iptables", "--version")
		if !strings.Contains(version, "nf_tables") {
			return nil // kube-proxy notices a flush of legacy iptables within its sync period
		}
		t = netevents.Table{Name: "nat", Chain: "KUBE-SERVICES"}
	}
	var list []netevents.Table
	for _, c := range cfg.Network.ClusterCIDRs {
		if t.Family = unix.NFPROTO_IPV4; c.Addr().Is6() {
			t.Family = unix.NFPROTO_IPV6
		}
		list = append(list, t)
	}
	return list
}

// watchAddresses calls changed when this machine gets or loses an address, except for those of pods.
func watchAddresses(ctx context.Context, cfg config.Config, changed func()) error {
	return netevents.Watch(ctx, unix.NETLINK_ROUTE, []uint{unix.RTNLGRP_IPV4_IFADDR, unix.RTNLGRP_IPV6_IFADDR}, func(m syscall.NetlinkMessage) {
		a, _ := netip.AddrFromSlice(netevents.Attribute(m, unix.SizeofIfAddrmsg, unix.IFA_ADDRESS))
		if m.Header.Type == netevents.Lost || a.IsGlobalUnicast() && !inAny(cfg.Network.ClusterCIDRs, a) {
			changed()
		}
	})
}

// otherAddresses returns nodePortAddresses without those of the node.
func otherAddresses(cfg config.Config, h config.Host, open []string) []netip.Addr {
	return slices.DeleteFunc(nodePortAddresses(cfg, h, open), func(a netip.Addr) bool { return slices.Contains(cfg.Node.IPs, a) })
}

// nodePortAddresses returns the lasting addresses of this machine on which node ports are open, without
// those of pods and of single Services. Open is kube-proxy's nodeport-addresses.
func nodePortAddresses(cfg config.Config, h config.Host, open []string) []netip.Addr {
	var allowed []netip.Prefix
	for _, text := range open {
		if p, err := netip.ParsePrefix(text); err == nil {
			allowed = append(allowed, p)
		}
	}
	taken := slices.Concat(cfg.Network.ClusterCIDRs, cfg.Network.ServiceCIDRs)
	for _, r := range cfg.Network.LoadBalancerAddresses {
		taken = append(taken, r.Prefix)
	}
	var list []netip.Addr
	for _, a := range h.Addresses {
		isUsable := slices.Contains(cfg.Node.IPs, a.Addr) || !a.Transient && !inAny(taken, a.Addr)
		if isUsable && (len(open) == 0 || inAny(allowed, a.Addr)) {
			list = append(list, a.Addr)
		}
	}
	slices.SortFunc(list, netip.Addr.Compare)
	return slices.Compact(list)
}

func inAny(ranges []netip.Prefix, a netip.Addr) bool {
	return slices.ContainsFunc(ranges, func(p netip.Prefix) bool { return p.Contains(a) })
}
