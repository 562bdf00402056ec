package floating

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/knftables"

	"github.com/kelp-project/kelp/pkg/internal/netevents"
)

// table is the nftables table that closes the other ports of floating addresses.
const table = "kelp_floating"

// The chains. Packets to a floating address pass prerouting before their destination is translated,
// because host ports of pods apply to all addresses of a machine. Those of Services that reach input
// were not translated, so a process of the machine would get them.
const prerouting, input, closed = "prerouting", "input", "closed"

const (
	// nftTimeout limits a call of nft.
	nftTimeout = 30 * time.Second
	// nftRetry is the time between attempts after an error.
	nftRetry = 2 * time.Second
)

// protocols has the numbers of IP protocols. Their names need /etc/protocols.
var protocols = map[corev1.Protocol]int{corev1.ProtocolTCP: unix.IPPROTO_TCP, corev1.ProtocolUDP: unix.IPPROTO_UDP, corev1.ProtocolSCTP: unix.IPPROTO_SCTP}

type rule struct{ chain, text string }

// rulesFor returns the rules for these addresses. They have no effect on a machine without them.
func rulesFor(addresses []Address) []rule {
	var rules []rule
	for _, family := range []string{"ip", "ip6"} {
		var all, services, open []string
		for _, a := range addresses {
			if familyOf(a.IP) != family {
				continue
			}
			all = append(all, a.IP.String())
			if !a.forAPI() {
				services = append(services, a.IP.String())
			}
			for _, p := range a.Ports {
				open = append(open, fmt.Sprintf("%s . %d . %d", a.IP, protocols[p.Protocol], p.Number))
			}
		}
		add := func(chain, match string, elements []string, then string) {
			if len(elements) > 0 {
				rules = append(rules, rule{chain, fmt.Sprintf("%s %s { %s } %s", family, match, strings.Join(elements, ", "), then)})
			}
		}
		add(prerouting, "daddr . meta l4proto . th dport", open, "accept")
		add(prerouting, "daddr", all, "fib daddr type local jump "+closed)
		add(input, "daddr", services, "jump "+closed)
	}
	if len(rules) == 0 {
		return nil
	}
	return append(rules,
		rule{closed, fmt.Sprintf("meta l4proto { %d, %d } accept", unix.IPPROTO_ICMP, unix.IPPROTO_ICMPV6)},
		rule{closed, "ct direction reply accept"}, // to the holder's own connections to the address
		rule{closed, "drop"})
}

func familyOf(ip netip.Addr) string {
	if ip.Is4() {
		return "ip"
	}
	return "ip6"
}

// filter keeps the rules in the kernel.
type filter struct {
	nft     knftables.Interface
	missing atomic.Bool // another program has removed the rules

	applied []rule
	known   bool // whether applied is what the kernel has
	err     error
	failed  time.Time
}

func newFilter() (*filter, error) {
	nft, err := knftables.New(knftables.InetFamily, table)
	if err != nil {
		return nil, fmt.Errorf("use nft: %w", err)
	}
	return &filter{nft: nft}, nil
}

// watch notices when another program removes the rules, until ctx is done.
func (f *filter) watch(ctx context.Context) error {
	return netevents.Missing(ctx, []netevents.Table{{Family: unix.NFPROTO_INET, Name: table, Chain: prerouting}}, func() { f.missing.Store(true) })
}

// ensure replaces the rules unless the kernel has them. Without rules it deletes the table.
func (f *filter) ensure(ctx context.Context, rules []rule) error {
	if f.missing.Swap(false) && len(f.applied) > 0 {
		f.known = false
	}
	if f.known && slices.Equal(rules, f.applied) || f.err != nil && time.Since(f.failed) < nftRetry {
		return f.err
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), nftTimeout)
	defer cancel()
	if f.err = f.nft.Run(ctx, f.transaction(rules)); f.err != nil {
		f.err, f.failed = fmt.Errorf("set rules that close other ports: %w", f.err), time.Now()
	}
	f.applied, f.known = rules, f.err == nil
	return f.err
}

func (f *filter) transaction(rules []rule) *knftables.Transaction {
	tx := f.nft.NewTransaction()
	tx.Add(&knftables.Table{})
	tx.Delete(&knftables.Table{})
	if len(rules) == 0 {
		return tx
	}
	tx.Add(&knftables.Table{Comment: new("kelp: floating addresses have only the ports of the API or of their Services")})
	tx.Add(&knftables.Chain{Name: closed})
	tx.Add(&knftables.Chain{Name: prerouting, Type: new(knftables.FilterType), Hook: new(knftables.PreroutingHook), Priority: new(knftables.ManglePriority)})
	tx.Add(&knftables.Chain{Name: input, Type: new(knftables.FilterType), Hook: new(knftables.InputHook), Priority: new(knftables.FilterPriority)})
	for _, r := range rules {
		tx.Add(&knftables.Rule{Chain: r.chain, Rule: r.text})
	}
	return tx
}
