package floating

import (
	"net/netip"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/config"
)

// machine is what decides, together with the plan, which addresses concern this machine.
type machine struct {
	node string
	pool []netip.Prefix // network.loadBalancerAddresses

	server   bool
	virtual  netip.Addr // api.virtualAddress on a server, or invalid
	port     uint16     // of the API
	listens  bool       // whether the API accepts connections at all addresses
	apiReady bool

	closing, leaving bool // the steps of Leave
}

func machineOf(cfg config.Config, server bool) machine {
	m := machine{node: cfg.Node.Name, server: server}
	for _, r := range cfg.Network.LoadBalancerAddresses {
		m.pool = append(m.pool, r.Prefix)
	}
	if server {
		bind := cfg.API.BindAddress
		m.virtual, m.port, m.listens = cfg.API.VirtualAddress, cfg.API.HTTPSPort, !bind.IsValid() || bind.IsUnspecified()
	}
	return m
}

// enabled reports whether the machine has to do with floating addresses.
func (m machine) enabled() bool { return m.virtual.IsValid() || len(m.pool) > 0 }

// apiRanges returns the address of the API as a list, if this server can have it.
func (m machine) apiRanges() []netip.Prefix {
	if !m.virtual.IsValid() || !m.listens {
		return nil
	}
	return []netip.Prefix{netip.PrefixFrom(m.virtual, m.virtual.BitLen())}
}

// targets returns the addresses of a plan that the configuration allows. A user who can write the
// ConfigMap cannot make a machine take others.
func (m machine) targets(s state) []target {
	var list []target
	if m.virtual.IsValid() {
		list = append(list, target{Address: m.apiAddress(s.Plan), Able: m.apiReady, Observe: true})
	}
	for _, a := range s.Plan.Services {
		if contains(m.pool, a.IP) && !a.forAPI() && a.IP != m.virtual {
			list = append(list, target{Address: a, Able: s.Proxied && !m.leaving, Observe: m.server, Closing: m.closing && a.hasCandidateBesides(m.node)})
		}
	}
	return list
}

// apiAddress returns the address of the API. Its candidates are the servers that have reported it,
// and this one.
func (m machine) apiAddress(p Plan) Address {
	var candidates []Candidate
	for name, r := range p.Servers {
		if name != m.node && r.Reaches(m.virtual) {
			candidates = append(candidates, Candidate{name, r.MACs})
		}
	}
	if m.listens {
		candidates = append(candidates, Candidate{Node: m.node})
	}
	return Address{IP: m.virtual, Ports: []Port{{corev1.ProtocolTCP, m.port}}, Candidates: ranked(m.virtual, candidates)}
}
