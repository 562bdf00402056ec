package primary

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/kelp-project/kelp/pkg/internal/child"
	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/volumes/internal/btrfs"
)

func TestOnlyChangesAreSent(t *testing.T) {
	t.Parallel()
	d := newTwoDisks(t, "")
	large := d.write("large", 4<<20)
	d.write("small", 16<<10)
	d.copy()

	// Such a write starts no transaction.
	file, err := os.OpenFile(d.sender.volume()+"/large", os.O_WRONLY, 0)
	must(t, err)
	copy(large, "changed")
	_, err = file.Write(large[:7])
	must(t, err, file.Close())
	d.sender = &sender{link: d.link} // a restart
	if size := d.copy(); size > 1<<20 {
		t.Errorf("the stream of a small change has %d bytes", size)
	}
	d.expectOnStandby("large", large)
}

func TestIdleVolumeWritesNothing(t *testing.T) {
	t.Parallel()
	d := newTwoDisks(t, "")
	d.write("file", 1<<20)
	d.copy()
	d.copy()
	written := func() string {
		const script = `for dir; do sync -f "$dir"; awk '{print $7}' "/sys/block/$(basename "$(findmnt -no SOURCE "$dir")")/stat"; done`
		sectors, err := child.Output(t.Context(), "sh", "-ec", script, "sh", d.machine.Storage, d.remote)
		must(t, err)
		return sectors
	}
	d.await(func() error { // the kernel has work of its own after a mount
		before := written()
		current := d.sender.last().current
		size := d.copy() + d.copy()
		if after := written(); after != before || size > 0 || !d.sender.last().current.After(current) {
			return fmt.Errorf("the written sectors went from %q to %q, with streams of %d bytes", before, after, size)
		}
		return nil
	})
}

func TestCutStreamAndFullStandbyKeepLastCopyAndBase(t *testing.T) {
	t.Parallel()
	d := newTwoDisks(t, "")
	d.write("large", 30<<20)
	first := d.write("file", 1<<20)
	d.copy()
	second := d.write("file", 20<<20)

	d.limit.Store(1 << 20)
	d.expectFailure("EOF")
	d.expectOnStandby("file", first)
	d.limit.Store(diskSize)

	// The stream would fit, but leave less than the 15 % that the server's own volumes need for their copies.
	free := d.fill(d.remote, diskSize*15/100+15<<20)
	d.expectFailure("not enough disk space")
	d.expectOnStandby("file", first)
	if !d.describe().OfStandby {
		t.Error("the leader would not look for another standby")
	}
	free()
	if size := d.copy(); size > 30<<20 {
		t.Errorf("the stream after the failures has %d bytes", size)
	}
	d.expectOnStandby("file", second)
}

func TestRejectedStreamIsFollowedByFullOne(t *testing.T) {
	t.Parallel()
	d := newTwoDisks(t, "")
	content := d.write("file", 1<<20)
	d.copy()
	must(t, btrfs.Delete(t.Context(), d.sender.snapshot(d.sender.base)))
	must(t, btrfs.Snapshot(t.Context(), d.sender.volume(), d.sender.snapshot(d.sender.base)))
	d.write("other", 16)
	d.expectFailure("rejected")
	d.expectOnStandby("file", content)
	content = d.write("file", 1<<20)
	d.copy()
	d.expectOnStandby("file", content)
}

func TestApplicationGetsSpaceOfBase(t *testing.T) {
	t.Parallel()
	d := newTwoDisks(t, "")
	const files, size = 8, 10 << 20
	for i := range files {
		d.write(fmt.Sprint(i), size)
	}
	first := d.write("first", 16)
	d.copy()
	free := d.fill(d.machine.Storage, 4*size)
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	running.Go(func() { d.sender.run(ctx, nil) })
	d.await(func() error {
		if problem := d.describe().Problem; !strings.Contains(problem, "keeps its disk space") {
			return fmt.Errorf("the problem is %q", problem)
		}
		return nil
	})
	for i := range files { // twice the free space
		d.await(func() error {
			btrfs.Reclaim(ctx, d.machine.Storage)
			return disk.Check(d.machine.Storage, size)
		})
		d.write(fmt.Sprint(i), size)
	}
	d.expectOnStandby("first", first)

	second := d.write("first", 16)
	for i := range files {
		must(t, os.Remove(filepath.Join(d.sender.volume(), fmt.Sprint(i))))
	}
	free()
	d.await(func() error { return d.sender.last().err })
	d.expectOnStandby("first", second)
}

func TestNestedSubvolumeEndsFailover(t *testing.T) {
	t.Parallel()
	d := newTwoDisks(t, "")
	d.copy()
	must(t, os.Mkdir(d.sender.volume()+"/deep", 0o700), btrfs.Create(t.Context(), d.sender.volume()+"/deep/inner"))
	d.expectFailure("contains a subvolume")
	if d.sender.last().fit() {
		t.Error("a copy without the inner subvolume may be promoted")
	}
}
