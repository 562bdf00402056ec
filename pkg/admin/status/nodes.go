package status

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// maxNodes limits the table of nodes, so that the status fits on a screen.
const maxNodes = 6

// shownNodes returns the nodes of the table in their order. In a large cluster, those that need attention
// have precedence.
func (c *Cluster) shownNodes() (shown []*Node) {
	troubled := 0
	for _, n := range c.Nodes {
		if n.needsAttention() {
			troubled++
		}
	}
	roomForOthers := maxNodes - troubled
	for i := range c.Nodes {
		n := &c.Nodes[i]
		if !n.needsAttention() {
			roomForOthers--
		}
		fits := n.needsAttention() || roomForOthers >= 0
		if fits && len(shown) < maxNodes {
			shown = append(shown, n)
		}
	}
	return shown
}

func (n Node) needsAttention() bool {
	return !n.Ready || len(n.Problems)+len(n.Warnings)+len(n.Unchecked) > 0
}

// printNodes adds the table of nodes, without the columns that say nothing.
func (c Cluster) printNodes(t printable.Table) {
	if len(c.Nodes) == 0 {
		return
	}
	hasUsage := slices.ContainsFunc(c.Nodes, func(n Node) bool { return n.Usage != Usage{} })
	hasEtcd := slices.ContainsFunc(c.Nodes, func(n Node) bool { return n.Etcd != "" })
	hasOtherVersion := slices.ContainsFunc(c.Nodes, func(n Node) bool { return n.Version != "" && n.Version != c.version })
	row := func(cells []string, version, address string, usage []string, etcd string) {
		if hasOtherVersion {
			cells = append(cells, version)
		}
		cells = append(cells, address)
		if hasUsage {
			cells = append(cells, usage...)
		}
		if hasEtcd {
			cells = append(cells, etcd)
		}
		t.Row(cells...)
	}
	t.Row()
	row([]string{"NODE", "ROLE", "STATE"}, "VERSION", "ADDRESS", []string{"CPU", "MEMORY", "DISK"}, "ETCD")
	shown := c.shownNodes()
	for _, n := range shown {
		role := "agent"
		if n.Server {
			role = "server"
		}
		row([]string{n.Name, role, n.State}, cmp.Or(n.Version, "-"), cmp.Or(n.Address, "-"), n.Usage.cells(), cmp.Or(n.Etcd, "-"))
	}
	if more := len(c.Nodes) - len(shown); more > 0 {
		t.Row(fmt.Sprintf("and %d more: see kelp node list", more))
	}
}
