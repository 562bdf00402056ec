package floating

import (
	"net/netip"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// Status says which machine has an address, as this machine observes it on the network.
type Status struct {
	Address netip.Addr `json:"address"`
	// Services are the Services that have the address, as namespace/name. The API's has none.
	Services []string `json:"services,omitempty"`
	// Node is the name of the holder, if it is a machine of the cluster.
	Node string `json:"node,omitempty"`
	// MAC is the MAC address of the holder, if it is another machine.
	MAC string `json:"mac,omitempty"`
	// Claimants are the ready nodes that report to have the address. Only Statuses sets them.
	Claimants []string `json:"-"`
	// Reported is whether this machine knows of the holder only through the API.
	Reported bool `json:"-"`
	// Problem is why this machine cannot announce the address.
	Problem string `json:"problem,omitempty"`
}

// Purpose returns what the address is for.
func (s Status) Purpose() string {
	if len(s.Services) == 0 {
		return "API"
	}
	return strings.Join(s.Services, ",")
}

func (s Status) equal(o Status) bool {
	return s.Address == o.Address && s.Node == o.Node && s.MAC == o.MAC && s.Reported == o.Reported && s.Problem == o.Problem && slices.Equal(s.Services, o.Services)
}

// state is what a machine stores until it reboots. After a restart of kelp, it continues with it
// even without a quorum. After a reboot it has no rules for Services either.
type state struct {
	Plan Plan `json:"plan"`
	// Proxied is whether kube-proxy has written its rules.
	Proxied   bool     `json:"proxied"`
	Addresses []Status `json:"addresses"`
}

func readState(paths config.Paths) (s state, found bool) {
	found, err := atomicfile.ReadJSON(paths.Floating, &s)
	if err != nil { // the API has the plan, too
		return state{}, true
	}
	return s, found
}

func (s state) ips() []netip.Addr {
	var list []netip.Addr
	for _, a := range s.Addresses {
		list = append(list, a.Address)
	}
	return list
}

// Statuses returns what the running kelp observes: on a server all floating addresses, on an agent
// those for which it is a candidate. With the nodes, it names holders that are no candidates.
func Statuses(paths config.Paths, nodes []corev1.Node) []Status {
	s, _ := readState(paths)
	for i, a := range s.Addresses {
		s.Addresses[i].Claimants = claimants(a.Address, s.Plan.Servers, nodes)
		if a.MAC == "" {
			continue
		}
		if n := slices.IndexFunc(nodes, func(n corev1.Node) bool { return slices.Contains(ReportOf(&n).MACs, a.MAC) }); n >= 0 {
			s.Addresses[i].Node, s.Addresses[i].MAC = nodes[n].Name, ""
		}
	}
	return s.Addresses
}
