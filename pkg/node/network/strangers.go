package network

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/knftables"

	"github.com/kelp-project/kelp/pkg/host/datadir"
	"github.com/kelp-project/kelp/pkg/internal/netevents"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/wakeup"
)

// strangersTable is the nftables table that closes the pod network to other machines.
const strangersTable = "kelp_strangers"

// dropStrangers keeps the rules of strangersTable up to date with the Nodes, until ctx ends. The rules stay, and
// those of an earlier run apply until the Nodes are listed. Own are the addresses of this node for its peers.
func (n *Network) dropStrangers(ctx context.Context, own []netip.Addr) error {
	nft, err := knftables.New(knftables.InetFamily, strangersTable)
	if err != nil {
		return fmt.Errorf("use nft: %w", err)
	}
	if poll.Forever(ctx, n.checkNoRollback) != nil {
		return nil // ctx has ended
	}
	nodes, err := n.in.Nodes.Open(ctx)
	if err != nil {
		return err
	}
	defer nodes.Close()
	changed := wakeup.New()
	nodes.OnChange(nil, changed.Send)
	if nodes.WaitForSync(ctx) != nil {
		return nil // ctx has ended
	}
	table := netevents.Table{Family: unix.NFPROTO_INET, Name: strangersTable, Chain: strangersChain}
	var group errgroup.Group
	group.Go(func() error { return netevents.Missing(ctx, []netevents.Table{table}, changed.Send) })
	applied := ""
	loop := poll.Loop{Every: resync, Changed: changed, Backoff: poll.Backoff{Min: time.Second}, Warning: "failed to close the pod network to other machines"}
	err = loop.Run(ctx, func(ctx context.Context) error {
		list, err := nodes.Lister().List(labels.Everything())
		if err != nil {
			return err
		}
		tx := nft.NewTransaction()
		addStrangerRules(tx, n.cfg.Network, peersOf(list), own)
		if tx.String() == applied && !table.Missing() {
			return nil
		}
		if err := nft.Run(ctx, tx); err != nil {
			return err
		}
		applied = tx.String()
		return nil
	})
	return errors.Join(err, group.Wait())
}

// checkNoRollback fails while a version can come back that would neither update nor delete the rules.
func (n *Network) checkNoRollback(context.Context) error {
	const firstFormatWithRules = 8
	if format, _ := datadir.Format(n.cfg.Paths()); format != datadir.Empty && format < firstFormatWithRules { // an error gives Empty
		return errors.New("the upgrade is not confirmed")
	}
	return nil
}
