package network

import (
	"fmt"
	"strings"

	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/config"
)

// Check reports nodes and pod networks that are unreachable from this node.
func Check(e observe.Evidence) []issue.Issue {
	var list []issue.Issue
	direct := map[string]bool{} // nodes that are reachable at their own address
	reachable := 0
	for _, c := range e.Connections {
		if c.Err == "" || observe.Refused(c.Err) {
			reachable++
			direct[c.Node] = direct[c.Node] || !c.PodNetwork
		}
	}
	for _, c := range e.Connections {
		tunnelErr, tested := e.Cluster.Tunnels[c.Node]
		tunnel := tested && tunnelErr == ""
		switch {
		case c.Err == "" || observe.Refused(c.Err):
		case !c.PodNetwork && tunnel:
			list = append(list, issue.NewWarning(issue.SubjectNetwork, fmt.Sprintf("node %s is unreachable at %s; the API server reaches it through its tunnel", c.Node, c.Address), c.Err, "nothing to do if the node is behind a firewall on purpose"))
		case !c.PodNetwork:
			list = append(list, issue.NewProblem(issue.SubjectNetwork, fmt.Sprintf("node %s is unreachable at %s", c.Node, c.Address), c.Err, suggest.Command("ping", observe.HostOf(c.Address), "-c", "3"), "if the machine runs, allow 10250/tcp between nodes in the firewalls").OnMachine(c.Node))
		case direct[c.Node] || tunnel:
			cause := "connections between pods on different nodes fail: " + c.Err
			if strings.Contains(c.Err, "timeout") || strings.Contains(c.Err, "deadline") {
				cause = "packets between pods on different nodes are dropped: " + c.Err
			}
			list = append(list, issue.NewProblem(issue.SubjectNetwork, fmt.Sprintf("the pod network of node %s is unreachable at %s", c.Node, c.Address), cause,
				"allow in the firewalls: "+podTraffic(e.Config.Network.Backend), "ip route; ip -brief link").Shows(issue.PodNetwork).Follows(issue.NodeDown(c.Node), issue.PathBlocked))
		}
	}
	if len(list) == 0 && reachable > 0 {
		list = append(list, issue.NewGood(issue.SubjectNetwork, "%d addresses of other nodes and their pod networks are reachable", reachable))
	}
	return list
}

// podTraffic describes the packets that carry traffic between pods on different nodes.
func podTraffic(backend config.NetworkBackend) string {
	switch backend {
	case config.BackendVXLAN:
		return "8472/udp between nodes"
	case config.BackendWireGuard:
		return "51820/udp between nodes"
	}
	return "the pod CIDRs; routers between the nodes need routes to them"
}
