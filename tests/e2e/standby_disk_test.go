//go:build e2e

package e2e

import (
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// A database stays on a volume disk that hangs, and leaves one that dies while its machine runs on.
func TestDeadVolumeDiskFailsOver(t *testing.T) {
	scenario.NeedThreeServers(t)
	first := scenario.OwnServer(t, scenario.SpecNamed("rot-1"), "datastore: {kind: etcd}\n")
	first.MustStartKelp(t)
	c := standbyCluster{servers: []*scenario.Server{first}}
	for _, name := range []string{"rot-2", "rot-3"} {
		s := scenario.OwnServer(t, scenario.SpecNamed(name), scenario.ServerConfig(first, first.ServerToken(t)))
		s.MustStartKelp(t)
		c.servers = append(c.servers, s)
	}
	for _, s := range c.servers {
		s.MustMountBtrfs(t)
	}
	first.AwaitVoters(t, scenario.Ready, 3, 0)
	c.orders = first.StartOrders(t, "rot-2", c.servers...)
	r := c.roles(t)

	// The shell thaws the disk by itself, because a frozen one would outlast a test that fails.
	r.primary.MustShell(t, `d=/var/lib/kelp/storage; mountpoint -q $d; fsfreeze -f $d; trap 'fsfreeze -u $d' EXIT; sleep 40`)
	c.expectNoFailover(t, r)

	copied := c.orders.Rows()
	r.third.AwaitCopied(t, "default/"+c.orders.Claim)
	died := time.Now()
	// A write between the two commands extends the file again, and the disk would go on accepting writes.
	r.primary.MustShell(t, `device=$(findmnt -fno SOURCE --mountpoint /var/lib/kelp/storage)
		until [ "$(blockdev --getsize64 "$device")" = 0 ]; do truncate -cs 0 /var/lib/kelp-storage.img; losetup -c "$device"; done`)
	c.orders.AwaitRowOn(t, r.standby.Name)
	outage := time.Since(died).Round(time.Second)
	r.third.AwaitEvent(t, "default", c.orders.Claim, "keeps failing with I/O errors")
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
