package drill

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/containerd/log"
	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"
	"sigs.k8s.io/knftables"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/internal/netevents"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/wakeup"
)

const (
	table = "kelp_drill"
	// resync is how often the rules are set again, because another program may have removed some.
	resync = time.Minute
)

// Firewall keeps the traffic of a drill on its machine. Its rules stay while kelp is stopped.
type Firewall struct {
	drill   fencing.Drill
	own     []netip.Addr // of this machine
	apiPort uint16
	cluster []netip.Prefix // of pods and Services
}

// NewFirewall returns the firewall of a drill. Ensure sets its rules.
func NewFirewall(d fencing.Drill, cfg config.Config) Firewall {
	return Firewall{d, cfg.Node.IPs, cfg.API.HTTPSPort, slices.Concat(cfg.Network.ClusterCIDRs, cfg.Network.ServiceCIDRs)}
}

func connect() (knftables.Interface, error) {
	nft, err := knftables.New(knftables.InetFamily, table)
	if err != nil {
		return nil, fmt.Errorf("a drill needs the package nftables to isolate its pods: %w", err)
	}
	return nft, nil
}

// Check returns an error if this machine does not accept the rules. It changes nothing.
func (f Firewall) Check(ctx context.Context) error {
	return f.submit(ctx, knftables.Interface.Check)
}

// Ensure replaces the rules in one step.
func (f Firewall) Ensure(ctx context.Context) error {
	return f.submit(ctx, knftables.Interface.Run)
}

func (f Firewall) submit(ctx context.Context, do func(knftables.Interface, context.Context, *knftables.Transaction) error) error {
	nft, err := connect()
	if err != nil {
		return err
	}
	tx := nft.NewTransaction()
	tx.Add(&knftables.Table{})
	tx.Delete(&knftables.Table{})
	tx.Add(&knftables.Table{Comment: knftables.PtrTo("kelp: a drill reaches nothing outside this machine")})
	for _, c := range f.chains() {
		tx.Add(&knftables.Chain{
			Name: string(c.hook), Hook: &c.hook, Type: knftables.PtrTo(knftables.FilterType), Priority: knftables.PtrTo(knftables.FilterPriority),
		})
		for _, rule := range c.rules {
			tx.Add(&knftables.Rule{Chain: string(c.hook), Rule: rule})
		}
	}
	if err := do(nft, ctx, tx); err != nil {
		return fmt.Errorf("set packet rules of the drill: %w", err)
	}
	return nil
}

// forwardChain is missing if the table was deleted or flushed.
var forwardChain = netevents.Table{Family: unix.NFPROTO_INET, Name: table, Chain: string(knftables.ForwardHook)}

// Run sets the rules again when another program removes them, until ctx is done.
func (f Firewall) Run(ctx context.Context) error {
	missing := wakeup.New()
	group, running := errgroup.WithContext(ctx)
	group.Go(func() error {
		return netevents.Missing(running, []netevents.Table{forwardChain}, func() {
			log.G(ctx).Warn("restoring packet rules of the drill that another program has removed")
			missing.Send()
		})
	})
	group.Go(func() error {
		return poll.Loop{Every: resync, Changed: missing}.Run(running, func(ctx context.Context) error { return poll.Permanent(f.Ensure(ctx)) })
	})
	return group.Wait()
}

// Ready returns an error while the kernel lacks the rules.
func (f Firewall) Ready(context.Context) error {
	if forwardChain.Missing() {
		return errors.New("packet rules of the drill are missing")
	}
	return nil
}

// Permit returns an error unless the API server may connect to an address, such as that of a webhook.
// It has the same limits as a pod.
func (f Firewall) Permit(address netip.Addr) error {
	address = address.Unmap()
	within := func(networks []netip.Prefix) bool {
		return slices.ContainsFunc(networks, func(p netip.Prefix) bool { return p.Contains(address) })
	}
	switch {
	case address.IsLoopback(), slices.Contains(f.own, address), within(f.cluster):
		return nil
	case within(f.drill.Original):
		return fmt.Errorf("this cluster is a drill, and %s belongs to the original", address)
	case within(f.drill.Allow):
		return nil
	}
	return fmt.Errorf("this cluster is a drill, and --drill-allow does not include %s", address)
}

// CheckEnded returns an error if the rules of a drill remain on a machine without its data. Its pods
// may still run, so only the script that stops them removes the rules.
func CheckEnded(ctx context.Context) error {
	if forwardChain.Missing() {
		return nil
	}
	nft, err := connect()
	if err != nil {
		return nil // no drill can have run here
	}
	if rules, _ := nft.ListRules(ctx, forwardChain.Chain); len(rules) == 0 {
		return nil
	}
	return errors.New("this machine still has the packet rules of a drill, and may have its pods: run kelp-killall.sh")
}
