package agent

import (
	"net/netip"
	"testing"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/golden"
	"github.com/kelp-project/kelp/pkg/node"
	"github.com/kelp-project/kelp/pkg/supervisor"
	volumenode "github.com/kelp-project/kelp/pkg/volumes/node"
)

func TestStartOrder(t *testing.T) {
	t.Parallel()
	cfg, err := config.Default().Complete(config.Host{Name: "node-1", IPv4: netip.MustParseAddr("192.0.2.10")})
	if err != nil {
		t.Fatal(err)
	}
	order, err := supervisor.Order(components(&subsystems{volumes: &volumenode.Worker{}, options: options{config: cfg, node: &node.Node{NFTables: true}}}))
	if err != nil {
		t.Fatal(err)
	}
	golden.Check(t, "order.golden", []byte(order))
}
