//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/pgtest"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

const (
	volumeDisk = scenario.DataDir + "/storage"
	// emptyVolumeDisk takes all blocks from the loop device of a host's volumes, as the kernel does with an NVMe
	// disk that it has lost. No program can remove a loop device that is in use. A write between the two
	// commands extends the file again, and the disk would go on accepting writes.
	emptyVolumeDisk = `device=$(findmnt -fno SOURCE --mountpoint ` + volumeDisk + `)
		until [ "$(blockdev --getsize64 "$device")" = 0 ]; do truncate -cs 0 /var/lib/kelp-storage.img; losetup -c "$device"; done
`
	// unmountVolumeDisk leaves the mounts of pods. A snapshot can keep the disk busy for a moment.
	unmountVolumeDisk = "umount --lazy " + volumeDisk
)

// startDiskCluster starts three servers with btrfs, and a database that writes on the second server.
func startDiskCluster(t *testing.T, prefix string) standbyCluster {
	scenario.NeedThreeServers(t)
	first := scenario.OwnServer(t, scenario.SpecNamed(prefix+"-1"), "datastore: {kind: etcd}\n")
	first.MustStartKelp(t)
	c := standbyCluster{servers: []*scenario.Server{first}}
	for _, name := range []string{prefix + "-2", prefix + "-3"} {
		s := scenario.OwnServer(t, scenario.SpecNamed(name), scenario.ServerConfig(first, first.ServerToken(t)))
		s.MustStartKelp(t)
		c.servers = append(c.servers, s)
	}
	for _, s := range c.servers {
		s.MustMountBtrfs(t)
	}
	first.AwaitVoters(t, scenario.Ready, 3, 0)
	c.orders = first.StartOrders(t, prefix+"-2", c.servers...)
	return c
}

// A database stays on a volume disk that hangs, and leaves one that dies while its machine runs on.
func TestDeadVolumeDiskFailsOver(t *testing.T) {
	c := startDiskCluster(t, "rot")
	r := c.roles(t)

	// The shell thaws the disk by itself, because a frozen one would outlast a test that fails.
	r.primary.MustShell(t, `d=/var/lib/kelp/storage; mountpoint -q $d; fsfreeze -f $d; trap 'fsfreeze -u $d' EXIT; sleep 40`)
	c.expectNoFailover(t, r)

	c.loseDisk(t, r, emptyVolumeDisk)
}

// A database stays on a volume disk that a person unmounts, and leaves one that vanishes with its mount.
func TestVanishedVolumeDiskFailsOver(t *testing.T) {
	c := startDiskCluster(t, "unplug")
	r := c.roles(t)

	r.primary.MustShell(t, unmountVolumeDisk)
	awaitStatusWith(t, r.third, "volume-disk-missing")
	hosts.Eventually(t, scenario.FailedOver, "the claim would not fail over", func(ctx context.Context) error {
		v, err := pgtest.CheckCopied(ctx, r.third.Host, "default/"+c.orders.Claim, time.Time{})
		if err == nil && v.Standby.Armed {
			err = fmt.Errorf("the volume is %+v", v)
		}
		return err
	})
	c.orders.AwaitRowOn(t, r.primary.Name)
	expectBareMountPoint(t, r.primary)
	r.primary.MustShell(t, "mount "+volumeDisk)
	c.expectNoFailover(t, r)

	// Test hosts have no udev, so the test unmounts the disk in the place of systemd.
	c.loseDisk(t, r, emptyVolumeDisk+unmountVolumeDisk)
	awaitStatusWith(t, r.third, "volume-disk-dead")
	r.primary.MustShell(t, "systemctl restart kelp")
	r.primary.AwaitDiagnosis(t, scenario.Ready, "problem", "is dead", "has vanished")
	expectBareMountPoint(t, r.primary)
}

// loseDisk runs a script on the primary, and expects the standby to take over with all rows that it had.
func (c standbyCluster) loseDisk(t *testing.T, r standbyRoles, script string) {
	copied := c.orders.Rows()
	r.third.AwaitCopied(t, "default/"+c.orders.Claim)
	died := time.Now()
	r.primary.MustShell(t, script)
	c.orders.AwaitRowOn(t, r.standby.Name)
	outage := time.Since(died).Round(time.Second)
	r.third.AwaitEvent(t, "default", c.orders.Claim, "is dead, so the standby copy")
	if now := c.roles(t); now.primary != r.standby || now.standby != r.third {
		t.Errorf("the database is on %s, and its standby on %s", now.primary.Name, now.standby.Name)
	}

	rows := c.orders.Rows()
	if err := rows.CheckOneWriter(); err != nil {
		t.Error(err)
	}
	ids, err := c.orders.IDs(t.Context(), r.third.Host)
	if err != nil {
		t.Fatal(err)
	}
	if lost := copied.Without(ids); len(lost) > 0 {
		t.Errorf("the database lacks %d rows that its standby had", len(lost))
	}
	t.Logf("the database was back after %s, without %d of %d rows", outage, len(rows.Without(ids)), len(rows))
}

// awaitStatusWith waits until the status of the cluster contains a text, whatever its exit code is.
func awaitStatusWith(t *testing.T, s *scenario.Server, text string) {
	t.Helper()
	hosts.Eventually(t, scenario.FailedOver, "the status has "+text, func(ctx context.Context) error {
		out, err := s.Shell(ctx, "kelp status -o json || true")
		if err == nil && !strings.Contains(out, text) {
			err = fmt.Errorf("the status is %s", out)
		}
		return err
	})
}

// expectBareMountPoint allows only the file of a check, whose write can meet the unmount.
func expectBareMountPoint(t *testing.T, s *scenario.Server) {
	t.Helper()
	if found := s.MustShell(t, "ls -A -I .kelp-disk-check "+volumeDisk); found != "" {
		t.Errorf("%s has written %q to the bare mount point", s.Name, found)
	}
}
