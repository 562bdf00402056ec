package status

import (
	"cmp"
	"slices"

	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// printFloating writes which machine has each floating address.
func (c Cluster) printFloating(t printable.Table) {
	if len(c.Floating) == 0 {
		return
	}
	t.Row()
	t.Row("FLOATING ADDRESS", "FOR", "NODE", "MESSAGE")
	for _, a := range c.Floating {
		var message string
		switch {
		case a.MAC != "":
			message = "in use by a foreign machine with the MAC address " + a.MAC
		case a.Problem != "":
			message = "on this machine: " + a.Problem
		case a.Node == "":
			message = "no machine has it"
		case slices.ContainsFunc(c.Nodes, func(n Node) bool { return n.Name == a.Node && !n.Ready }):
			message = "its node is not ready"
		}
		t.Row(a.Address.String(), a.Purpose(), cmp.Or(a.Node, "-"), message)
	}
}
