package setup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/moby/sys/mountinfo"
	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/child"
)

// discardEarlier removes what an interrupted run has left, and then checks the target once more.
func (r *run) discardEarlier(ctx context.Context) error {
	if err := r.discard(ctx); err != nil {
		return err
	}
	r.earlier = record{}
	return r.inspectTarget(ctx)
}

// discard removes the file system of the record on the disk, which no pod has ever used, and then the record.
func (r *run) discard(ctx context.Context) error {
	m := r.machine
	var left record
	if found, err := atomicfile.ReadJSON(m.recordFile(), &left); !found {
		return err
	}
	if err := m.unmountStaging(); err != nil {
		return err
	}
	if left.ownsImage() {
		if err := atomicfile.Remove(m.image()); err != nil {
			return err
		}
	}
	for _, device := range []string{left.Disk, r.Disk} { // a boot can have renamed it
		if err := wipeOwn(ctx, device, left.UUID); err != nil {
			return err
		}
	}
	return atomicfile.Remove(m.recordFile())
}

// wipeOwn removes the signature of a disk only if it is that of the btrfs with a UUID.
func wipeOwn(ctx context.Context, device, uuid string) error {
	if numberOf(device) == 0 {
		return nil
	}
	own, foreign, err := signaturesOf(ctx, device, uuid)
	if err != nil || !own || len(foreign) > 0 {
		return err
	}
	_, err = child.Output(ctx, "wipefs", "--all", "--", device)
	return err
}

func (r *run) recordIntent(context.Context) error {
	r.show.Stepf("formatting %s", r.Target())
	return atomicfile.WriteJSON(r.machine.recordFile(), r.record)
}

func (r *run) allocate(context.Context) error {
	if r.Disk != "" {
		return nil
	}
	file, err := os.OpenFile(r.Target(), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	defer file.Close()
	if err := unix.Fallocate(int(file.Fd()), 0, 0, r.size); err != nil {
		return fmt.Errorf("allocate %s: %w", r.Target(), err)
	}
	return errors.Join(file.Sync(), atomicfile.SyncDir(filepath.Dir(r.Target())))
}

// format gives all machines the same sector size. Otherwise a standby can reject the changes of a volume.
func (r *run) format(ctx context.Context) error {
	_, err := child.Output(ctx, "mkfs.btrfs", "--quiet", "--sectorsize", "4096", "--nodiscard", "--uuid", r.UUID, "--", r.Target())
	return err
}

func (r *run) mountStaging(ctx context.Context) error {
	if err := os.MkdirAll(r.machine.staging(), 0o700); err != nil {
		return err
	}
	_, err := child.Output(ctx, "mount", "-t", "btrfs", "-o", r.options(), "--", r.Target(), r.machine.staging())
	return err
}

func (m Machine) unmountStaging() error {
	if err := unmount(m.staging()); err != nil {
		return err
	}
	if err := atomicfile.Remove(m.staging()); err != nil {
		return err
	}
	return atomicfile.Remove(filepath.Dir(m.staging()))
}

// unmount removes the mount at a path, if there is one. A monitor that is just looking at it is no obstacle.
func unmount(path string) error {
	err := unix.Unmount(path, unix.MNT_DETACH|unix.UMOUNT_NOFOLLOW)
	if err != nil && !errors.Is(err, unix.EINVAL) && !errors.Is(err, unix.ENOENT) {
		return fmt.Errorf("unmount %s: %w", path, err)
	}
	return nil
}

// isMountPoint is false for a link to one.
func isMountPoint(path string) bool {
	info, err := os.Lstat(path)
	if err != nil || !info.IsDir() {
		return false
	}
	mounted, err := mountinfo.Mounted(path)
	return err == nil && mounted
}
