package primary

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
	"k8s.io/apimachinery/pkg/util/uuid"

	"github.com/kelp-project/kelp/pkg/volumes/internal/btrfs/btrfstest"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
)

func (d *twoDisks) killDisk() {
	d.disk.Look(d.t.Context())
	btrfstest.Kill(d.t, d.machine.Storage)
	d.await(func() error {
		d.disk.Look(d.t.Context())
		if d.sources.DiskDied().IsZero() {
			return errors.New("the disk does not count as dead")
		}
		return nil
	})
}

func TestPodsOnDeadDiskStopOnlyWithPromotion(t *testing.T) {
	t.Parallel()
	cgroups, root := mountCgroups(t, "cgroup2")
	d := newTwoDisks(t, cgroups)
	p := d.startPod(filepath.Join(root, "pod"+string(uuid.NewUUID())))
	d.expectWriting(p, "first")
	d.copy()
	d.reconnect()
	d.killDisk()
	d.sender.result.Store(&result{current: d.sender.last().current, err: errUnfit}) // as once the caches are gone
	for _, want := range []standby.State{standby.Armed, standby.Free, standby.Armed} {
		must(t, d.sources.Assign(standby.Assignment{Pair: d.Pair, Auto: want == standby.Armed}))
		d.clock += standby.LeaseTime
		must(t, d.lease.Renew(t.Context(), d.mayArm()), d.fence.enforce(t.Context()))
		if d.record.State != want || !d.fence.permits() {
			t.Fatalf("the record is %s, want %s; the pods may run: %t", d.record.State, want, d.fence.permits())
		}
	}
	d.record.Apply(standby.Change{To: standby.Promoted, Version: d.record.Version})
	closing, cancel := context.WithCancel(t.Context())
	cancel()
	_ = d.store.Load().Promote(closing, d.ID) // closes the pair, and does not wait for the lease
	must(t, d.lease.Renew(t.Context(), d.mayArm()))
	d.await(func() error { return d.fence.enforce(t.Context()) })
	must(t, p.input.(io.Closer).Close())
	if err := p.Wait(); !strings.Contains(fmt.Sprint(err), "killed") {
		t.Errorf("the pod has ended with %v", err)
	}
}

func TestDeadDiskWithoutMarkerIsNotArmed(t *testing.T) {
	t.Parallel()
	d := newTwoDisks(t, t.TempDir())
	d.copy()
	d.reconnect()
	must(t, d.lease.Release(t.Context()))
	d.killDisk()
	if err := d.lease.Renew(t.Context(), d.mayArm()); err == nil || d.record.State != standby.Free {
		t.Errorf("the record is %s: %v", d.record.State, err)
	}
}

// unmount unmounts the disk of the primary until the test ends. The disk stays in use.
func (d *twoDisks) unmount() {
	dir := d.machine.Storage
	user := d.t.TempDir()
	must(d.t, unix.Mount(dir, user, "", unix.MS_BIND, ""), unix.Unmount(dir, unix.MNT_DETACH))
	d.t.Cleanup(func() { must(d.t, unix.Mount(user, dir, "", unix.MS_BIND, ""), unix.Unmount(user, unix.MNT_DETACH)) })
}

// It is not parallel: without its disk, the fence would take the pods of other tests, whose volumes have the
// same name.
func TestVanishedDiskIsArmedAgainAndFencesItsPods(t *testing.T) {
	cgroups, root := mountCgroups(t, "cgroup2")
	d := newTwoDisks(t, cgroups)
	p := d.startPod(filepath.Join(root, "pod"+string(uuid.NewUUID())))
	d.expectWriting(p, "first")
	d.copy()
	d.reconnect()
	d.disk.Look(t.Context())
	btrfstest.Kill(t, d.machine.Storage)
	d.unmount()

	// The sender can be faster than the watch.
	d.expectFailure("is missing")
	must(t, d.lease.Renew(t.Context(), d.mayArm()))
	if d.record.State != standby.Free {
		t.Fatalf("before the look, the record is %s", d.record.State)
	}
	d.disk.Look(t.Context())
	must(t, d.sources.Assign(standby.Assignment{Pair: d.Pair, Auto: true}), d.lease.Renew(t.Context(), d.mayArm()))
	if d.record.State != standby.Armed || d.sources.DiskDied().IsZero() {
		t.Fatalf("the record is %s, and the disk has died at %s", d.record.State, d.sources.DiskDied())
	}

	d.loseLease(p)
	d.expectBareMountPoint()
}

func TestUnmountedDiskIsFreedAndKeepsItsCopy(t *testing.T) {
	t.Parallel()
	d := newTwoDisks(t, t.TempDir())
	content := d.write("orders", 4096)
	d.copy()
	d.reconnect()
	d.disk.Look(t.Context())
	d.unmount()
	if err := d.sender.agree(t.Context(), ""); err == nil { // a copy was under way
		t.Error("the sender has agreed with the standby without its disk")
	}
	d.expectFailure("is missing")
	for range 3 {
		d.disk.Look(t.Context())
		must(t, d.lease.Renew(t.Context(), d.mayArm()))
	}
	if d.record.State != standby.Free || !d.sources.DiskDied().IsZero() {
		t.Errorf("the record is %s, and the disk has died at %s", d.record.State, d.sources.DiskDied())
	}
	if err := d.sources.Assign(standby.Assignment{Pair: d.Pair}); err == nil {
		t.Error("the pair was assigned without its disk")
	}
	_ = d.sender.giveWay(t.Context()) // the file system beneath may have room
	d.expectOnStandby("orders", content)
	d.expectBareMountPoint()
}

func (d *twoDisks) expectBareMountPoint() {
	d.t.Helper()
	if found, err := os.ReadDir(d.machine.Storage); err != nil || len(found) > 0 {
		d.t.Errorf("the bare mount point has %v: %v", found, err)
	}
}
