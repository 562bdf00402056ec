package network

import (
	"context"
	"strings"

	"github.com/containerd/log"
	goiptables "github.com/coreos/go-iptables/iptables"
	"github.com/flannel-io/flannel/pkg/trafficmngr/iptables"
)

// forwardResyncSeconds is how often the rules in iptables are checked. A reload of firewalld removes
// them, which stops all traffic of pods, and legacy iptables reports no changes.
const forwardResyncSeconds = 5

// openOtherFirewall allows pods' packets in iptables if it drops forwarded packets, as Docker
// configures it. An nftables rule that accepts a packet has no effect on other tables. flannel
// restores the rules until ctx ends.
func (t *packetRules) openOtherFirewall(ctx context.Context) {
	if t.opened || !t.nft {
		return
	}
	four := !t.conf.Network.Empty() && dropsForwarded(goiptables.ProtocolIPv4)
	six := !t.conf.IPv6Network.Empty() && dropsForwarded(goiptables.ProtocolIPv6)
	if !four && !six {
		return
	}
	t.opened = true
	log.G(ctx).Info("iptables drops forwarded packets; added rules that accept those of pods")
	m := &iptables.IPTablesManager{}
	if err := m.Init(ctx); err != nil {
		log.G(ctx).WithError(err).Warn("failed to use iptables, which may drop packets of pods")
		return
	}
	m.SetupAndEnsureForwardRules(ctx, t.conf.Network, t.conf.IPv6Network, forwardResyncSeconds)
}

// dropsForwarded reports whether iptables drops forwarded packets by default.
func dropsForwarded(proto goiptables.Protocol) bool {
	ipt, err := goiptables.NewWithProtocol(proto)
	if err != nil {
		return false
	}
	rules, err := ipt.List("filter", "FORWARD")
	if err != nil {
		return false
	}
	return len(rules) > 0 && strings.TrimSpace(rules[0]) == "-P FORWARD DROP"
}
