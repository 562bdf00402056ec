package primary

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"testing"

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
