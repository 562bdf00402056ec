package rejoin

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/cluster/join"
	"github.com/kelp-project/kelp/pkg/cluster/join/bundle"
	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/membership"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/pki"
)

// original is the machine that responded as this server.
type original struct {
	API  string    `json:"api"`
	Seen time.Time `json:"seen"`
}

// CheckCopy returns an error if another machine runs as this server, or did so a moment ago: it may
// be restarting. This server must not listen yet, so that any response is that of another machine.
func (p Peers) CheckCopy(ctx context.Context) error {
	cfg, paths := p.config, p.config.Paths()
	if installed, err := bundle.Installed(paths); err != nil || !installed {
		return err
	}
	known, _, err := membership.Read(paths)
	if err != nil {
		return err
	}
	responses := p.ask(ctx, slices.Concat(known.Servers, formerAddresses(cfg)))
	// The other servers know the address if a copy has taken this server's place while it was off.
	var registered []membership.Server
	for _, r := range responses {
		if s := (membership.Server{API: r.Registered}); s.API != "" && s.API != registry.APIAddress(cfg) && !slices.Contains(registered, s) {
			registered = append(registered, s)
		}
	}
	for _, r := range append(responses, p.ask(ctx, registered)...) {
		if r.Server == cfg.Node.Name {
			if err := atomicfile.WriteJSON(paths.Copy, original{r.server.API, time.Now()}); err != nil {
				return err
			}
		}
	}
	var o original
	if found, err := atomicfile.ReadJSON(paths.Copy, &o); err != nil || !found {
		return err
	}
	if time.Since(o.Seen).Abs() > registry.CopyTimeout {
		return atomicfile.Remove(paths.Copy)
	}
	return hint.New(
		fmt.Sprintf("two machines use the name %s: the server at %s, and this one at %s, which has a copy of its data", cfg.Node.Name, o.API, registry.APIAddress(cfg)),
		join.CopyHint(paths),
	)
}

// formerAddresses returns where this server listened when it ran last, if that was another address.
func formerAddresses(cfg config.Config) []membership.Server {
	chain, err := pki.ReadChain(pki.FilesOf(cfg.Paths(), pki.KubeletServing).Cert)
	if err != nil {
		return nil // it has never run, or the certificate is damaged and is issued again
	}
	var former []membership.Server
	for _, ip := range chain[0].IPAddresses {
		address, _ := netip.AddrFromSlice(ip)
		if address = address.Unmap(); !address.IsLoopback() && !slices.Contains(slices.Concat(cfg.Node.IPs, cfg.Node.ExternalIPs), address) {
			former = append(former, membership.Server{API: netip.AddrPortFrom(address, cfg.API.HTTPSPort).String()})
		}
	}
	return former
}
