package kubelet

import (
	"context"
	"fmt"
	"strings"

	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/host/changes"
)

// shareMounts makes the mounts of the host visible in containers that ask for it, and the other way
// round, as CSI drivers need it. systemd does so at boot, other init systems do not.
func shareMounts() error {
	mounts, err := mountinfo.GetMounts(nil)
	if err != nil {
		return fmt.Errorf("read mounts: %w", err)
	}
	if rootShared(mounts) {
		return nil
	}
	if err := unix.Mount("", "/", "", unix.MS_SHARED|unix.MS_REC, ""); err != nil {
		return fmt.Errorf("share mounts of the host with containers: %w", err)
	}
	return nil
}

// MountPropagation returns the fact that the start of the kubelet has shared the mounts of the host.
func MountPropagation() changes.Fact {
	wasShared := false
	return changes.Fact{Name: "mount propagation", Change: func(context.Context) string {
		mounts, err := mountinfo.GetMounts(nil)
		switch {
		case err != nil:
		case rootShared(mounts):
			wasShared = true
		case wasShared:
			return "the mount of / is no longer shared, so containers with mountPropagation may not start"
		}
		return ""
	}}
}

// rootShared reports whether new mounts of the host are visible in containers.
func rootShared(mounts []*mountinfo.Info) bool {
	shared := false
	for _, m := range mounts {
		if m.Mountpoint == "/" {
			shared = strings.Contains(m.Optional, "shared:")
		}
	}
	return shared // of the last one, which covers the others
}
