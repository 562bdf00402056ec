package hosts

import (
	"context"
	"fmt"
)

// loopDevices returns the lines for systemd-tmpfiles that let a host mount files, also from its fstab.
func loopDevices() string {
	lines := "c /dev/loop-control 0600 - - - 10:237\n"
	for i := range 64 {
		lines += fmt.Sprintf("b /dev/loop%d 0600 - - - 7:%[1]d\n", i)
	}
	return lines
}

// MountBtrfs puts the storage directory of kelp, which has no volumes yet, on btrfs in a sparse file. Each
// boot mounts it again.
func (h *Host) MountBtrfs(ctx context.Context) error {
	_, err := h.Shell(ctx, `truncate -s 4G /var/lib/kelp-storage.img
mkfs.btrfs -q --sectorsize 4096 /var/lib/kelp-storage.img
echo '/var/lib/kelp-storage.img /var/lib/kelp/storage btrfs loop,noatime,nodiscard 0 0' >>/etc/fstab
mkdir -p /var/lib/kelp/storage
mount /var/lib/kelp/storage`)
	return err
}
