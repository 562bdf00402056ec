package network

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/containerd/log"
	"github.com/vishvananda/netlink"
	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/internal/netevents"
	"github.com/kelp-project/kelp/pkg/node/network/podlink"
)

// restorePods restores the addresses and routes of pods' interfaces when another program removes
// them, until ctx ends. reserved is the directory of the CNI plugin host-local.
func restorePods(ctx context.Context, node Node, reserved string) {
	groups := []uint{unix.RTNLGRP_LINK, unix.RTNLGRP_IPV4_IFADDR, unix.RTNLGRP_IPV6_IFADDR, unix.RTNLGRP_IPV4_ROUTE, unix.RTNLGRP_IPV6_ROUTE}
	damaged := func(m syscall.NetlinkMessage) bool { return podDisconnected(m, node) }
	err := restoreOnDamage(ctx, unix.NETLINK_ROUTE, groups, damaged, func() {
		if err := connectPods(node, reserved); err != nil {
			log.G(ctx).WithError(err).Warn("failed to restore routes to pods")
		}
	})
	if err != nil {
		log.G(ctx).WithError(err).Warn("failed to watch routes to pods; they are not restored when another program removes them")
	}
}

// podDisconnected reports whether a message may be about a pod's interface that was set down or
// lost its address or route. The deletion of a pod looks the same.
func podDisconnected(m syscall.NetlinkMessage, node Node) bool {
	switch m.Header.Type {
	case netevents.Lost:
		return true
	case unix.RTM_NEWLINK:
		const created = ^uint32(0)
		info := nl.DeserializeIfInfomsg(m.Data)
		down := info.Flags&unix.IFF_UP == 0 && info.Change&unix.IFF_UP != 0 && info.Change != created
		return down && strings.HasPrefix(string(netevents.Attribute(m, unix.SizeofIfInfomsg, unix.IFLA_IFNAME)), podlink.Prefix)
	case unix.RTM_DELADDR:
		a := addressIn(m, unix.SizeofIfAddrmsg, unix.IFA_ADDRESS)
		return slices.ContainsFunc(node.PodCIDRs, func(c netip.Prefix) bool { return gateway(c) == a })
	case unix.RTM_DELROUTE:
		a := addressIn(m, unix.SizeofRtMsg, unix.RTA_DST)
		return slices.ContainsFunc(node.PodCIDRs, func(c netip.Prefix) bool { return c.Contains(a) })
	}
	return false
}

// connectPods configures the node's end of the interface of each pod.
func connectPods(node Node, reserved string) error {
	pods, err := podAddresses(reserved)
	if err != nil {
		return err
	}
	var failed []error
	for a, sandbox := range pods {
		i := slices.IndexFunc(node.PodCIDRs, func(c netip.Prefix) bool { return c.Contains(a) })
		link, err := netlink.LinkByName(podlink.Name(sandbox))
		if err != nil || i < 0 {
			continue // the pod is being created or deleted, or has an address from an old pod CIDR
		}
		err = netlink.LinkSetUp(link)
		if err == nil {
			err = podlink.Route(link, podlink.Address{Pod: a, Gateway: gateway(node.PodCIDRs[i])})
		}
		if !errors.Is(err, unix.ENODEV) { // ENODEV: the pod was deleted meanwhile
			failed = append(failed, err)
		}
	}
	return errors.Join(failed...)
}

// podAddresses returns the ID of the pod sandbox for each reserved address. host-local writes a
// file per address, with the ID in the first line.
func podAddresses(dir string) (map[netip.Addr]string, error) {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("read reserved addresses: %w", err)
	}
	found := map[netip.Addr]string{}
	for _, e := range entries {
		a, err := netip.ParseAddr(e.Name())
		if err != nil {
			continue // other files of host-local
		}
		text, err := os.ReadFile(filepath.Join(dir, e.Name()))
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("read reserved address: %w", err)
		}
		if sandbox, _, _ := strings.Cut(string(text), "\n"); strings.TrimSpace(sandbox) != "" {
			found[a] = strings.TrimSpace(sandbox)
		}
	}
	return found, nil
}

// gateway returns the node's address for pods of a CIDR: host-local uses the first one.
func gateway(cidr netip.Prefix) netip.Addr { return cidr.Masked().Addr().Next() }
