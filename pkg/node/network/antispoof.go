package network

import (
	"context"
	"fmt"

	"sigs.k8s.io/knftables"

	"github.com/kelp-project/kelp/pkg/node/network/podlink"
)

// antispoofTable is the nftables table that drops packets with a forged source.
const antispoofTable = "kelp_antispoof"

// dropForged drops packets of a pod with a source address that is not routed to the pod's
// interface, because network policies identify pods by their addresses. It also drops packets of
// pods to the node's loopback addresses: the CNI plugin portmap disables the kernel's protection
// for pods with a hostPort.
func dropForged(ctx context.Context) error {
	nft, err := knftables.New(knftables.InetFamily, antispoofTable)
	if err != nil {
		return fmt.Errorf("use nft: %w", err)
	}
	if err := nft.Run(ctx, antispoofRules(nft)); err != nil {
		return fmt.Errorf("set rules against forged source addresses, which need CONFIG_NFT_FIB_INET: %w", err)
	}
	return nil
}

// CheckRules returns an error if the kernel rejects the rules against forged source addresses. It
// changes nothing, and returns nil without a working nft, because kelp then does not set them.
func CheckRules(ctx context.Context) error {
	nft, err := knftables.New(knftables.InetFamily, antispoofTable)
	if err != nil {
		return nil
	}
	return nft.Check(ctx, antispoofRules(nft))
}

func antispoofRules(nft knftables.Interface) *knftables.Transaction {
	const chain = "prerouting"
	tx := nft.NewTransaction()
	tx.Add(&knftables.Table{Comment: knftables.PtrTo("kelp: pods can send only from their own addresses")})
	tx.Add(&knftables.Chain{
		Name: chain, Type: knftables.PtrTo(knftables.FilterType),
		Hook: knftables.PtrTo(knftables.PreroutingHook), Priority: knftables.PtrTo(knftables.RawPriority),
	})
	tx.Flush(&knftables.Chain{Name: chain})
	for _, forged := range []string{"fib saddr . iif oif missing", "ip daddr 127.0.0.0/8"} {
		tx.Add(&knftables.Rule{Chain: chain, Rule: `iifname "` + podlink.Prefix + `*" ` + forged + " drop"})
	}
	return tx
}
