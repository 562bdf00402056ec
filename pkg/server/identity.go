package server

import (
	"context"
	"net/http"
	"net/netip"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/metrics"
	"github.com/kelp-project/kelp/pkg/cluster/join"
	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/cluster/tunnel"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/pki"
)

// pingHeader returns a function that adds the generation of this server's data to a header. Each
// agent requests it every second.
func pingHeader(cfg config.Config) func(http.Header) {
	value := metrics.Cached(time.Second, func() (string, error) {
		g, err := datastore.Generation(cfg)
		if err == nil {
			g.CA, _, err = pki.ServerCAHashes(cfg.Paths())
		}
		return g.Encode(), err
	})
	return func(h http.Header) {
		h.Set(fencing.Header, value())
	}
}

// responds reports whether a machine still runs at one of its registered addresses.
func (s *subsystems) responds(ctx context.Context, m registry.Machine, address netip.Addr) bool {
	if m.Role == registry.Agent {
		return s.tunnels.HasAddress(ctx, m.Name, address)
	}
	report, err := join.ReportOf(ctx, s.config.Paths(), m.API, nil)
	return err == nil && report.Server == m.Name
}

// tunnelOwner returns the node that a request may open the tunnel of, or "". A copy of a machine has
// its certificate, but not its addresses.
func (s *subsystems) tunnelOwner(r *http.Request) string {
	name := s.join.NodeFromCertificate(r)
	m, _ := s.machines.Machines.ByName(name)
	if own := tunnel.AddressesOf(r); len(own) > 0 && len(m.Addresses) > 0 && !slices.ContainsFunc(own, m.HasAddress) {
		return ""
	}
	return name
}
