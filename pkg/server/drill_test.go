package server

import (
	"context"
	"net/netip"
	"slices"
	"testing"

	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/config/reload"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/node"
	"github.com/kelp-project/kelp/pkg/supervisor"
)

func TestDrillIgnoresSettingsThatLeadToTheOriginal(t *testing.T) {
	t.Parallel()
	cfg := testConfig(t)
	cfg.API.VirtualAddress, cfg.S3.Bucket, cfg.Gateway.ACME.Email, cfg.Snapshots.Dir = netip.MustParseAddr("192.0.2.100"), "backups", "a@example.com", "/shared"
	cfg.Network.LoadBalancerAddresses = []config.AddressRange{{Prefix: netip.MustParsePrefix("192.0.2.128/28")}}
	s, err := newSubsystems(options{config: cfg, node: &node.Node{NFTables: true}, drill: &fencing.Drill{}})
	if err != nil {
		t.Fatal(err)
	}
	runs := func(name string) bool {
		return slices.ContainsFunc(components(s), func(c supervisor.Component) bool { return c.Name == name })
	}
	if s.announcer.Enabled.On() || s.scheduledSnapshots.On() || s.uploads.On() || !runs(names.Drill) {
		t.Error("the drill has floating addresses, scheduled snapshots or uploads, or no firewall")
	}
	var applied config.Config
	reloaded := s.withEffective([]reload.Applier{{Apply: func(_ context.Context, c config.Config) error { applied = c; return nil }}})
	if err := reloaded[0].Apply(t.Context(), cfg); err != nil {
		t.Fatal(err)
	}
	for _, c := range []config.Config{s.config, applied} {
		if c.API.VirtualAddress.IsValid() || c.Gateway.ACME.Email != "" || c.SnapshotDir() != "/var/lib/kelp/server/snapshots-drill" {
			t.Errorf("components get %v, %v and %v", c.API, c.Gateway, c.Snapshots)
		}
	}
}
