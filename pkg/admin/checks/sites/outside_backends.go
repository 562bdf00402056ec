package sites

import (
	"net"
	"strconv"
	"strings"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
)

// withOutsideBackends adds the addresses of the backends that are no pods to a finding about failed requests.
// No other finding covers them: users can name any address in an EndpointSlice or an external name, so kelp
// does not try them.
func (x *backends) withOutsideBackends(f issue.Issue, w objects.Website) issue.Issue {
	for _, b := range w.Backends {
		var addresses []string
		for _, to := range b.Endpoints {
			if to.Ready && to.Pod == "" {
				addresses = append(addresses, net.JoinHostPort(to.IP, strconv.Itoa(int(to.Port))))
			}
		}
		s := x.services[b.Namespace+"/"+b.Service]
		if len(addresses) == 0 || s == nil {
			continue
		}
		f.Cause += "; the Service " + s.Namespace + "/" + s.Name + " has no pods, and forwards to " + issue.FirstNames(addresses)
		f.Next = append(f.Next, "check the server at that address, or correct the address: "+listSlices(s))
	}
	for _, b := range w.External {
		f.Cause += "; the Service " + b.Namespace + "/" + b.Service + " has an external name, and forwards to " + strings.Replace(b.Address, ".:", ":", 1)
		f.Next = append(f.Next, "check that server, and that the DNS servers of the nodes resolve its name to an address outside the cluster")
	}
	return f
}
