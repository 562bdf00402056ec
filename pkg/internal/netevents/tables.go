package netevents

import (
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"syscall"

	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"
)

// Table names a table of nftables. Family is one of unix.NFPROTO_*.
type Table struct {
	Family uint8
	Name   string
	// Chain is a chain that must have rules, or "". Flushing a table removes only its rules.
	Chain string
}

// Missing calls missing when one of the tables, or the rules of its chain, do not exist. It checks
// at the start and after each change of the ruleset, and returns like Watch.
func Missing(ctx context.Context, tables []Table, missing func()) error {
	const committed = unix.NFNL_SUBSYS_NFTABLES<<8 | unix.NFT_MSG_NEWGEN // ends each transaction
	return Watch(ctx, unix.NETLINK_NETFILTER, []uint{unix.NFNLGRP_NFTABLES}, func(m syscall.NetlinkMessage) {
		if (m.Header.Type == committed || m.Header.Type == Lost) && slices.ContainsFunc(tables, Table.Missing) {
			missing()
		}
	})
}

// Missing reports whether the kernel does not have the table or the rules. Messages about deletion
// are not enough: a transaction that replaces a table deletes it, too.
func (t Table) Missing() bool {
	kind, name := unix.NFT_MSG_GETTABLE, nl.NewRtAttr(unix.NFTA_TABLE_NAME, nl.ZeroTerminated(t.Name))
	if t.Chain != "" {
		kind, name = unix.NFT_MSG_GETCHAIN, nl.NewRtAttr(unix.NFTA_CHAIN_TABLE, nl.ZeroTerminated(t.Name))
	}
	request := nl.NewNetlinkRequest(unix.NFNL_SUBSYS_NFTABLES<<8|kind, 0)
	request.AddData(&nl.Nfgenmsg{NfgenFamily: t.Family, Version: nl.NFNETLINK_V0})
	request.AddData(name)
	if t.Chain == "" {
		_, err := request.Execute(unix.NETLINK_NETFILTER, 0)
		return errors.Is(err, unix.ENOENT)
	}
	request.AddData(nl.NewRtAttr(unix.NFTA_CHAIN_NAME, nl.ZeroTerminated(t.Chain)))
	answers, err := request.Execute(unix.NETLINK_NETFILTER, 0)
	return errors.Is(err, unix.ENOENT) || err == nil && slices.ContainsFunc(answers, unused)
}

// unused reports whether a chain has no rules. The kernel returns their number as the use count.
func unused(chain []byte) bool {
	uses := Attribute(syscall.NetlinkMessage{Data: chain}, nl.SizeofNfgenmsg, unix.NFTA_CHAIN_USE)
	return len(uses) == 4 && binary.BigEndian.Uint32(uses) == 0
}
