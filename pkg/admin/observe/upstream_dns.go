package observe

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/miekg/dns"
)

// upstreamsOf returns the servers in the resolv.conf of pods. It has the node's own addresses if the host
// has no server, which is right without internet access.
func upstreamsOf(resolvConf string, own []net.Addr) (servers []string) {
	for line := range strings.Lines(resolvConf) {
		words := strings.Fields(line)
		if len(words) < 2 || words[0] != "nameserver" {
			continue
		}
		ip, err := netip.ParseAddr(words[1])
		if err == nil && !slices.ContainsFunc(own, func(a net.Addr) bool { return strings.HasPrefix(a.String(), ip.String()+"/") }) {
			servers = append(servers, netip.AddrPortFrom(ip, DNSPort).String())
		}
	}
	return servers
}

// allSilent reports whether there are servers, and none responds, not even with an error.
func allSilent(ctx context.Context, servers []string) bool {
	var responded atomic.Bool
	var running sync.WaitGroup
	for _, server := range servers {
		running.Go(func() {
			if queryRoot(ctx, server) == nil {
				responded.Store(true)
			}
		})
	}
	running.Wait()
	return len(servers) > 0 && !responded.Load() && ctx.Err() == nil
}

// queryRoot wants no recursion, so that a server without internet access responds at once, too.
func queryRoot(ctx context.Context, server string) error {
	query := new(dns.Msg).SetQuestion(".", dns.TypeNS)
	query.RecursionDesired = false
	_, _, err := (&dns.Client{Timeout: dialTimeout}).ExchangeContext(ctx, query, server)
	return err
}
