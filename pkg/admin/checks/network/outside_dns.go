package network

import (
	"strings"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
)

func outsideDNSFinding(e observe.Evidence) issue.Issue {
	return issue.NewWarning(issue.SubjectDNS, "the host resolves names outside the cluster, but pods do not: "+e.DNS.OutsideErr,
		"CoreDNS gets no response from the servers in /run/kelp/resolv.conf of its node; pods reach no loopback address and no other IP family",
		"let the DNS cache of the host also listen on the address of the node, or add another server to /etc/resolv.conf", dnsLogs(coreDNS(e.Cluster)))
}

func silentUpstreamsFinding(e observe.Evidence) issue.Issue {
	return issue.NewWarning(issue.SubjectDNS, "pods cannot resolve names outside the cluster", "no DNS server of this host responds: "+strings.Join(e.DNS.Silent, ", "),
		"start that server, allow 53/udp to it, or correct /etc/resolv.conf", dnsLogs(coreDNS(e.Cluster)))
}

// CheckSearchDomains reports a search domain of the host that has a wildcard record.
func CheckSearchDomains(e observe.Evidence) []issue.Issue {
	w := e.DNS.Wildcard
	if w.Domain == "" {
		return nil
	}
	return []issue.Issue{issue.NewWarning(issue.SubjectDNS, "pods get the address "+w.Address+" for most names outside the cluster",
		"the search domain "+w.Domain+" of this host has a wildcard record, and pods try search domains first",
		"remove the record, or remove the search domain from the network settings of the host and re-create the pods",
		`or set in each pod: dnsConfig: {options: [{name: ndots, value: "1"}]}`)}
}
