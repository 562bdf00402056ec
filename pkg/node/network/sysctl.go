package network

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/containerd/log"
	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/netevents"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// procSys is the directory with the kernel's settings.
const procSys = "/proc/sys"

// setting is a kernel setting that the pod network requires.
type setting struct {
	path     string // below /proc/sys
	value    string
	optional bool // it does not exist if the kernel module is not loaded
}

// settings returns the kernel settings for the address families of the cluster and the current interfaces.
func settings(root string, cfg config.Config, link string) []setting {
	var out []setting
	for _, c := range cfg.Network.ClusterCIDRs {
		if c.Addr().Is4() {
			out = append(out,
				// Clients would keep such a redirect for minutes, and not reach an address that a
				// Service gets only after their first attempt.
				setting{path: "net/ipv4/conf/all/send_redirects", value: "0"},
				setting{path: "net/ipv4/conf/" + link + "/send_redirects", value: "0", optional: true},
				setting{path: "net/ipv4/ip_forward", value: "1"})
			continue
		}
		out = append(out, advertisementSettings(root, link)...)
		out = append(out, setting{path: ipv6Conf + "all/forwarding", value: "1"})
	}
	return out
}

// applySettings writes the settings that differ. /proc/sys may be read-only if they are correct.
func applySettings(ctx context.Context, root string, wanted []setting) {
	for _, s := range wanted {
		err := writeSetting(filepath.Join(root, s.path), s.value)
		if err == nil || (s.optional && errors.Is(err, fs.ErrNotExist)) {
			continue
		}
		log.G(ctx).WithError(err).WithField("path", s.path).Warn("failed to change kernel setting that the pod network requires")
	}
}

// restoreSettings applies the settings again when another program changed forwarding for all
// interfaces, and when an interface appears or comes up, until ctx ends.
func restoreSettings(ctx context.Context, root string, wanted func() []setting) {
	const header, interfaceIndex, allInterfaces = 4, 1, -1 // linux/netconf.h
	groups := []uint{unix.RTNLGRP_IPV4_NETCONF, unix.RTNLGRP_IPV6_NETCONF, unix.RTNLGRP_LINK}
	err := netevents.Watch(ctx, unix.NETLINK_ROUTE, groups, func(m syscall.NetlinkMessage) {
		switch m.Header.Type {
		case unix.RTM_NEWLINK:
			writeSettings(root, wanted())
			return
		case unix.RTM_DELLINK:
			return
		}
		index := netevents.Attribute(m, header, interfaceIndex)
		if m.Header.Type == netevents.Lost || len(index) == 4 && int32(binary.NativeEndian.Uint32(index)) == allInterfaces {
			applySettings(ctx, root, wanted())
		}
	})
	if err != nil {
		log.G(ctx).WithError(err).Warn("failed to watch kernel settings; they are not restored when another program changes them")
	}
}

// repeatSettings applies the settings each minute, until ctx ends. The kernel does not announce a change of
// send_redirects or accept_ra.
func repeatSettings(ctx context.Context, root string, wanted func() []setting) {
	_ = poll.Loop{Every: time.Minute}.Run(ctx, func(context.Context) error { // ends with ctx
		writeSettings(root, wanted())
		return nil
	})
}

// writeSettings is applySettings without warnings.
func writeSettings(root string, wanted []setting) {
	for _, s := range wanted {
		_ = writeSetting(filepath.Join(root, s.path), s.value) // the start has logged those that fail
	}
}

func writeSetting(path, value string) error {
	now, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	if strings.TrimSpace(string(now)) == value {
		return nil
	}
	if err := os.WriteFile(path, []byte(value), 0o644); err != nil {
		return fmt.Errorf("change %s to %s: %w", strings.TrimSpace(string(now)), value, err)
	}
	return nil
}
