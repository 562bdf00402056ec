package faults

import (
	"context"
	"errors"

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

// Step changes a host. The other one is a machine of the same cluster.
type Step func(ctx context.Context, victim, other *hosts.Host) error

// Fault is a way in which a machine half works.
type Fault struct {
	// Name continues a sentence that starts with "a node".
	Name          string
	Cause, Repair Step
}

// The faults.
var (
	Deaf = Fault{
		Name:   "can send, but receives nothing",
		Cause:  func(ctx context.Context, h, _ *hosts.Host) error { return drop(ctx, h, "") },
		Repair: func(ctx context.Context, h, _ *hosts.Host) error { return dropNothing(ctx, h) },
	}
	Separated = Fault{
		Name: "loses only one of the other servers",
		Cause: func(ctx context.Context, h, other *hosts.Host) error {
			return errors.Join(ignore(ctx, h, other), ignore(ctx, other, h))
		},
		Repair: func(ctx context.Context, h, other *hosts.Host) error {
			return errors.Join(dropNothing(ctx, h), dropNothing(ctx, other))
		},
	}
	NoPodNetwork = Fault{
		Name:   "loses its pod network, and answers pings",
		Cause:  func(ctx context.Context, h, _ *hosts.Host) error { return drop(ctx, h, "udp dport 8472") },
		Repair: func(ctx context.Context, h, _ *hosts.Host) error { return dropNothing(ctx, h) },
	}
	Frozen = Fault{
		Name:   "has all its processes frozen",
		Cause:  func(_ context.Context, h, _ *hosts.Host) error { return h.Freeze(true) },
		Repair: func(_ context.Context, h, _ *hosts.Host) error { return h.Freeze(false) },
	}
	QuickReboot = Fault{
		Name:   "loses power, and boots within seconds",
		Cause:  func(ctx context.Context, h, _ *hosts.Host) error { return h.PowerCycle(ctx) },
		Repair: func(context.Context, *hosts.Host, *hosts.Host) error { return nil },
	}
	ShortOfCPU = Fault{
		Name:   "has only a fifth of a processor",
		Cause:  func(_ context.Context, h, _ *hosts.Host) error { return h.LimitCPU(20) },
		Repair: func(_ context.Context, h, _ *hosts.Host) error { return h.LimitCPU(0) },
	}
)

// All lists the faults.
var All = []Fault{Deaf, Separated, NoPodNetwork, Frozen, QuickReboot, ShortOfCPU}

// drop drops the frames that match a rule as they arrive, also those of ARP.
func drop(ctx context.Context, h *hosts.Host, match string) error {
	_, err := h.Run(ctx, "nft", "add table netdev half; add chain netdev half in { type filter hook ingress device host0 priority 0; }; add rule netdev half in "+match+" drop")
	return err
}

func dropNothing(ctx context.Context, h *hosts.Host) error {
	_, err := h.Run(ctx, "nft", "add table netdev half; delete table netdev half")
	return err
}

// ignore drops the frames of another host.
func ignore(ctx context.Context, h, other *hosts.Host) error {
	mac, err := other.Shell(ctx, "tr -d '\\n' </sys/class/net/host0/address")
	if err != nil {
		return err
	}
	return drop(ctx, h, "ether saddr "+mac)
}
