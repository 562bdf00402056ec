package join

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/config"
)

func TestMachinesCannotRegisterAddressesOfServices(t *testing.T) {
	t.Parallel()
	s := &Server{cfg: config.Default()}
	s.cfg.Network.LoadBalancerAddresses = []config.AddressRange{{Prefix: netip.MustParsePrefix("192.0.2.80/28")}}
	list := func(text string) []netip.Addr { return []netip.Addr{netip.MustParseAddr(text)} }
	for name, c := range map[string]struct {
		want     registry.Request
		rejected bool
	}{
		"own address":       {registry.Request{Addresses: list("192.0.2.81")}, true},
		"external address":  {registry.Request{Addresses: list("192.0.2.11"), External: list("192.0.2.81")}, true},
		"written like IPv6": {registry.Request{Addresses: list("::ffff:192.0.2.81")}, true},
		"next to the range": {registry.Request{Addresses: list("192.0.2.79")}, false},
	} {
		c.want.Name = "one"
		for _, client := range []string{"", "one"} { // with a token, and with the certificate of the node
			var r request
			r.identity.node = client
			err := s.validate(r, c.want)
			rejected := err != nil && strings.Contains(err.Error(), "network.loadBalancerAddresses")
			if rejected != c.rejected {
				t.Errorf("%s, from client %q: got the error %v", name, client, err)
			}
		}
	}
}
