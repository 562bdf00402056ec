package setup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/child"
	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/volumes/internal/btrfs"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// beginSwitch records that both directories are equal and on their disks, if nothing has used the old one
// since the last copy.
func (r *run) beginSwitch(ctx context.Context) error {
	m := r.machine
	if err := m.unmountStaging(); err != nil {
		return err
	}
	if err := atomicfile.SyncFileSystem(m.Storage); err != nil {
		return err
	}
	users, err := volumedir.UsersOf(m.Storage)
	if err != nil {
		return err
	}
	if len(users.Pods) > 0 {
		return fmt.Errorf("the pod with the UID %s has started again during the copy", users.Pods[0])
	}
	if err := m.checkOthers(users); err != nil {
		return err
	}
	if err := r.mirror.Confirm(ctx, disk.CheckFile); err != nil {
		return fmt.Errorf("check %s: %w", m.Storage, err)
	}
	return rename(m.recordFile(), m.storage().SwitchFile())
}

func (r *run) moveOld(context.Context) error {
	if exists(r.Old) || !exists(r.machine.Storage) || isMountPoint(r.machine.Storage) {
		return nil
	}
	return rename(r.machine.Storage, r.Old)
}

func (r *run) addToFstab(ctx context.Context) error {
	if err := r.machine.storage().Make(); err != nil {
		return err
	}
	if err := r.machine.setLine(r.fstabLine(), true); err != nil {
		return err
	}
	r.machine.Reload(ctx)
	return nil
}

// mountStorage uses the line in the fstab, as each boot does. One may have mounted it already.
func (r *run) mountStorage(ctx context.Context) (err error) {
	m := r.machine
	if !isMountPoint(m.Storage) {
		_, err = child.Output(ctx, "mount", "--fstab", m.Fstab, "--target", m.Storage)
	}
	if !isMountPoint(m.Storage) { // with nofail, mount also succeeds without the disk
		return errors.Join(fmt.Errorf("mount %s at %s: the file system is missing or damaged", r.Target(), m.Storage), err)
	}
	return btrfs.Check(m.Storage)
}

// undoSwitch puts the old directory back, if the new one is not mounted.
func (r *run) undoSwitch(ctx context.Context) error {
	m := r.machine
	if isMountPoint(m.Storage) || exists(m.bindsFile()) {
		return errors.New("the switch cannot be undone after the mount")
	}
	if r.HasData && !hasEntries(r.Old) && !hasEntries(m.Storage) {
		return fmt.Errorf("the old directory is gone, so only %s has the volumes", r.Target())
	}
	if err := m.setLine(r.fstabLine(), false); err != nil {
		return err
	}
	m.Reload(ctx)
	if exists(r.Old) {
		if err := atomicfile.Remove(m.Storage); err != nil { // fails unless it is empty
			return err
		}
		if err := rename(r.Old, m.Storage); err != nil {
			return err
		}
	}
	return rename(m.storage().SwitchFile(), m.recordFile())
}

// bindsFile lists the mounts of the kubelet that must lead to the new directory. Without its mount, a
// container would start with an empty volume. A reboot removes the file together with the mounts.
func (m Machine) bindsFile() string { return filepath.Join(m.RunDir, "volume-setup.json") }

func (r *run) unbindOld(ctx context.Context) error {
	if !exists(r.Old) {
		return nil // the owner has deleted it after an interruption
	}
	if err := r.stopUsers(ctx, r.Old); err != nil {
		return err
	}
	users, err := volumedir.UsersOf(r.Old)
	if err != nil || len(users.Binds) == 0 {
		return err
	}
	var binds []volumedir.Bind
	if _, err := atomicfile.ReadJSON(r.machine.bindsFile(), &binds); err != nil {
		return err
	}
	if err := os.MkdirAll(r.machine.RunDir, 0o711); err != nil {
		return err
	}
	if err := atomicfile.WriteJSON(r.machine.bindsFile(), append(binds, users.Binds...)); err != nil {
		return err
	}
	for _, b := range users.Binds {
		if err := unmount(b.Target); err != nil {
			return err
		}
	}
	return nil
}

func (r *run) bindNew(ctx context.Context) error {
	var binds []volumedir.Bind
	if _, err := atomicfile.ReadJSON(r.machine.bindsFile(), &binds); err != nil {
		return err
	}
	for _, b := range binds {
		if b.Source == "" || isMountPoint(b.Target) {
			continue
		}
		// With access times, each read would be a change for the standby copy.
		options := strings.Replace(b.Options, "relatime", "noatime", 1)
		_, err := child.Output(ctx, "mount", "--bind", "-o", options, "--", filepath.Join(r.machine.Storage, b.Source), b.Target)
		if err != nil && exists(b.Target) { // otherwise its pod was deleted
			return err
		}
	}
	return atomicfile.Remove(r.machine.bindsFile())
}

func (r *run) endSwitch(context.Context) error {
	return atomicfile.Remove(r.machine.storage().SwitchFile())
}
