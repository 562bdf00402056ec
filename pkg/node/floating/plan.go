package floating

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"net"
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"
)

// Address is a floating address, and the machines that can have it.
type Address struct {
	IP netip.Addr `json:"ip"`
	// Services are the Services that have the address, as namespace/name. The API's has none.
	Services []string `json:"services,omitempty"`
	// Owner is the Service that had the address first.
	Owner string `json:"owner,omitempty"`
	// Ports are the only ports that are reachable at the address.
	Ports []Port `json:"ports"`
	// Candidates are sorted by rank, the highest first.
	Candidates []Candidate `json:"candidates"`
}

// Port is a port of a floating address.
type Port struct {
	Protocol corev1.Protocol `json:"protocol"`
	Number   uint16          `json:"port"`
}

// Candidate is a machine that can have an address.
type Candidate struct {
	Node string   `json:"node"`
	MACs []string `json:"macs"`
}

func (a Address) forAPI() bool { return len(a.Services) == 0 }

// rankOf returns the position of a node among the candidates, or -1.
func (a Address) rankOf(node string) int {
	return slices.IndexFunc(a.Candidates, func(c Candidate) bool { return c.Node == node })
}

// nodeWith returns the candidate that has a MAC address, or "".
func (a Address) nodeWith(mac string) string {
	for _, c := range a.Candidates {
		if slices.Contains(c.MACs, mac) {
			return c.Node
		}
	}
	return ""
}

// outranks reports whether a node has a higher rank for an address than another one. That depends
// only on their names, so machines with different lists of candidates agree on it.
func outranks(ip netip.Addr, node, other string) bool { return compareRanks(ip, node, other) < 0 }

func compareRanks(ip netip.Addr, node, other string) int {
	a, b := sha256.Sum256(append(ip.AsSlice(), node...)), sha256.Sum256(append(ip.AsSlice(), other...))
	return bytes.Compare(a[:], b[:])
}

func ranked(ip netip.Addr, candidates []Candidate) []Candidate {
	return slices.SortedFunc(slices.Values(candidates), func(a, b Candidate) int { return compareRanks(ip, a.Node, b.Node) })
}

// mostCandidates limits the candidates for the address of a Service. Without a quorum the list does
// not change, so it must outlast the loss of several servers.
const mostCandidates = 5

// Choose returns the candidates for an address. It keeps those of the previous version of the
// address that are still eligible, so that a new node takes no address from its holder.
func Choose(previous Address, eligible []Candidate) []Candidate {
	var kept, others []Candidate
	for _, c := range ranked(previous.IP, eligible) {
		if previous.rankOf(c.Node) >= 0 {
			kept = append(kept, c)
		} else {
			others = append(others, c)
		}
	}
	all := append(kept, others...)
	return ranked(previous.IP, all[:min(len(all), mostCandidates)])
}

// reportAnnotation is the annotation of a Node that has its Report.
const reportAnnotation = "kelp.io/floating-addresses"

// mostMACs limits a Report, because the leader sends a part of it to all nodes.
const mostMACs = 32

// Report is what a machine reports about itself.
type Report struct {
	// Ranges contain the floating addresses that are in its subnets.
	Ranges []netip.Prefix `json:"ranges"`
	// MACs are those of all its interfaces. Linux responds to ARP on each of them.
	MACs []string `json:"macs"`
	// Held are the addresses that it has.
	Held []netip.Addr `json:"held,omitempty"`
	// Yielded are those that it leaves to a holder which it does not hear. Beat counts up during such a
	// dispute.
	Yielded []netip.Addr `json:"yielded,omitempty"`
	Beat    int          `json:"beat,omitempty"`
}

// ReportOf returns the report of a node. It is empty if the node has none, or an invalid one.
func ReportOf(n *corev1.Node) Report { return parseReport(n.Annotations[reportAnnotation]) }

func parseReport(text string) Report {
	var r Report
	if json.Unmarshal([]byte(text), &r) != nil || len(r.MACs) > mostMACs {
		return Report{}
	}
	for _, mac := range r.MACs {
		if _, err := net.ParseMAC(mac); err != nil {
			return Report{}
		}
	}
	return r
}

// Reaches reports whether the machine can announce an address.
func (r Report) Reaches(ip netip.Addr) bool { return contains(r.Ranges, ip) }

// text returns the report as JSON, or "" if the machine can announce no address.
func (r Report) text() string {
	if len(r.Ranges) == 0 {
		return ""
	}
	text, _ := json.Marshal(r) // strings and prefixes can always be encoded
	return string(text)
}

func contains(ranges []netip.Prefix, ip netip.Addr) bool {
	return slices.ContainsFunc(ranges, func(r netip.Prefix) bool { return r.Contains(ip) })
}
