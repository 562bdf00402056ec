package network

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/containerd/log"
	"github.com/flannel-io/flannel/pkg/lease"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sync/errgroup"
	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/internal/netevents"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/wakeup"
)

// errLinkBroken is returned if flannel must be started again to restore its interface.
var errLinkBroken = errors.New("another program removed the interface of flannel or its address, or set it down")

// linkPrefix is the prefix of the interface names of all backends.
const linkPrefix = "flannel"

// restoreDelay is how long to wait after a change: a program that removes one route often removes
// all.
const restoreDelay = 200 * time.Millisecond

// restoreOnDamage calls restore shortly after netlink messages for which damaged returns true, and
// only then. It returns like netevents.Watch.
func restoreOnDamage(ctx context.Context, protocol int, groups []uint, damaged func(syscall.NetlinkMessage) bool, restore func()) error {
	damage := wakeup.New()
	watching, ctx := errgroup.WithContext(ctx)
	watching.Go(func() error {
		return netevents.Watch(ctx, protocol, groups, func(m syscall.NetlinkMessage) {
			if damaged(m) {
				damage.Send()
			}
		})
	})
	for {
		select {
		case <-ctx.Done():
			return watching.Wait()
		case <-damage:
			poll.Pause(ctx, restoreDelay)
			restore()
		}
	}
}

// restoreLeases makes the backend apply the leases again when another program removed their routes,
// neighbors or forwarding entries, until ctx ends. It returns errLinkBroken if the backend's
// interface is broken.
func restoreLeases(ctx context.Context, others *leases, own lease.Lease) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	var broken atomic.Bool
	watching := false
	damaged := func(m syscall.NetlinkMessage) bool {
		switch {
		case !watching:
			watching = true
			return false // the backend is applying all leases now
		case linkBroken(m, own):
			broken.Store(true)
			return true
		}
		return others.removed(m)
	}
	groups := []uint{unix.RTNLGRP_LINK, unix.RTNLGRP_NEIGH, unix.RTNLGRP_IPV4_IFADDR, unix.RTNLGRP_IPV6_IFADDR, unix.RTNLGRP_IPV4_ROUTE, unix.RTNLGRP_IPV6_ROUTE}
	err := restoreOnDamage(ctx, unix.NETLINK_ROUTE, groups, damaged, func() {
		if broken.Load() {
			stop()
			return
		}
		log.G(ctx).Debug("restoring routes to other nodes")
		others.again.Send()
	})
	if broken.Load() {
		return errLinkBroken
	}
	if err != nil {
		log.G(ctx).WithError(err).Warn("failed to watch routes to other nodes; they are not restored when another program removes them")
	}
	<-ctx.Done()
	return nil
}

// linkBroken reports whether a message means that the backend's interface was removed or set down,
// or lost the node's address in the pod network.
func linkBroken(m syscall.NetlinkMessage, own lease.Lease) bool {
	switch m.Header.Type {
	case unix.RTM_DELADDR:
		return slices.Contains(subnetsOf(own), addressIn(m, unix.SizeofIfAddrmsg, unix.IFA_ADDRESS))
	case unix.RTM_DELLINK, unix.RTM_NEWLINK:
		up := m.Header.Type == unix.RTM_NEWLINK && nl.DeserializeIfInfomsg(m.Data).Flags&unix.IFF_UP != 0
		return !up && strings.HasPrefix(string(netevents.Attribute(m, unix.SizeofIfInfomsg, unix.IFLA_IFNAME)), linkPrefix)
	}
	return false
}

// removed reports whether a message means that an entry of a lease was removed. The backend itself
// removes only entries of nodes without a lease.
func (l *leases) removed(m syscall.NetlinkMessage) bool {
	switch m.Header.Type {
	case netevents.Lost:
		return true
	case unix.RTM_DELROUTE:
		return l.contains(addressIn(m, unix.SizeofRtMsg, unix.RTA_DST), subnetsOf)
	case unix.RTM_DELNEIGH:
		of := subnetsOf
		if m.Data[0] == unix.AF_BRIDGE { // a forwarding entry
			of = endpointsOf
		}
		return l.contains(addressIn(m, unix.SizeofNdMsg, unix.NDA_DST), of)
	}
	return false
}

// addressIn returns the address in an attribute of a message. It is invalid if there is none.
func addressIn(m syscall.NetlinkMessage, header int, kind uint16) netip.Addr {
	return address(netevents.Attribute(m, header, kind))
}
