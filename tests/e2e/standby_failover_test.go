//go:build e2e

package e2e

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// standbyCluster is three servers with a database that fails over by itself.
type standbyCluster struct {
	servers []*scenario.Server
	orders  *scenario.Orders
}

// standbyRoles are the servers by their parts in the pair.
type standbyRoles struct{ primary, standby, third *scenario.Server }

// A database stays on its node through planned work and the loss of quorum, and leaves one that is cut off.
func TestStandbyFailover(t *testing.T) {
	scenario.NeedThreeServers(t)
	first := scenario.BootUpgradable(t, "auto-1", "server", "").Server
	c := standbyCluster{servers: []*scenario.Server{first}}
	for _, name := range []string{"auto-2", "auto-3"} {
		c.servers = append(c.servers, scenario.BootUpgradable(t, name, "server", scenario.ServerConfig(first, first.ServerToken(t))).Server)
	}
	for _, s := range c.servers {
		s.MustMountBtrfs(t)
	}
	first.AwaitVoters(t, scenario.Ready, 3, 0)
	c.orders = first.StartOrders(t, "auto-2", c.servers...)
	for _, step := range []struct {
		name string
		run  func(*testing.T, standbyRoles)
	}{
		{"upgrade", c.upgrade},
		{"move", c.move},
		{"cut off", c.cutOff},
		{"reboot", c.reboot},
		{"no quorum", c.loseQuorum},
	} {
		if !t.Run(step.name, func(t *testing.T) { step.run(t, c.roles(t)) }) {
			return
		}
	}
}

func serverNamed(all []*scenario.Server, name string) *scenario.Server {
	return all[slices.IndexFunc(all, func(s *scenario.Server) bool { return s.Name == name })]
}

func (c standbyCluster) roles(t *testing.T) (r standbyRoles) {
	v := c.orders.AwaitArmed(t, c.servers[0])
	r.primary = serverNamed(c.servers, v.Node)
	r.standby = serverNamed(c.servers, v.Standby.Node)
	r.third = except(except(c.servers, r.primary), r.standby)[0]
	return r
}

// move moves the database to its standby.
func (c standbyCluster) move(t *testing.T, r standbyRoles) {
	r.third.MustShell(t, "kelp volume move "+c.orders.Claim+" "+r.standby.Name)
	c.orders.AwaitRowOn(t, r.standby.Name)
	if lost := c.orders.Check(t, r.third); lost > 0 {
		t.Errorf("the move has lost %d rows", lost)
	}
}

func (c standbyCluster) expectNoFailover(t *testing.T, r standbyRoles) {
	t.Helper()
	now := c.roles(t)
	if lost := c.orders.Check(t, r.third); lost > 0 || now.primary != r.primary {
		t.Errorf("the database is on %s, and has lost %d rows", now.primary.Name, lost)
	}
}

func (c standbyCluster) upgrade(t *testing.T, r standbyRoles) {
	for _, s := range []*scenario.Server{r.primary, r.standby, r.third} {
		if result, _ := s.Upgrade(t, "--timeout=10m", "/opt/kelp/next"); result.Code != 0 {
			t.Fatalf("kelp upgrade: %+v", result)
		}
	}
	c.expectNoFailover(t, r)
	if strings.Contains(r.primary.Log(t), "froze pods") {
		t.Error("the upgrade has frozen the database")
	}
}

func (c standbyCluster) cutOff(t *testing.T, r standbyRoles) {
	plug := unplug(t, r.primary)
	c.orders.AwaitRowOn(t, r.standby.Name)
	r.third.AwaitEvent(t, "default", c.orders.Claim, "with all writes until")
	r.third.AwaitDiagnosis(t, scenario.Ready, "warning", "has failed over", "with all writes until")
	plug()
	if c.orders.Check(t, r.third) == 0 {
		t.Error("the client on the former primary has written nothing after the cut")
	}
}

// reboot keeps the machine away for longer than a failover takes, as a slow firmware does.
func (c standbyCluster) reboot(t *testing.T, r standbyRoles) {
	r.primary.MustShell(t, noKelpAfterReboot)
	boots := r.primary.Boots()
	r.third.MustShell(t, "systemd-run -q kelp node reboot --no-drain "+r.primary.Name)
	if err := r.primary.AwaitBoot(t.Context(), boots); err != nil {
		t.Fatal(err)
	}
	plug := unplug(t, r.primary)
	r.third.AwaitOutputWithin(t, scenario.FailedOver, "kelp volume list | grep -q 'its node reboots'", "")
	scenario.WaitUntilElapsed(t, time.Now(), time.Minute)
	plug()
	r.primary.MustShell(t, "systemctl enable -q --now kelp")
	c.expectNoFailover(t, r)
}

func (c standbyCluster) loseQuorum(t *testing.T, r standbyRoles) {
	for _, s := range c.servers {
		s.MustShell(t, `nft 'add table inet faults; add chain inet faults in { type filter hook input priority -10; }
			add rule inet faults in tcp dport 2380 reject with tcp reset; add rule inet faults in tcp sport 2380 reject with tcp reset'`)
	}
	scenario.WaitUntilElapsed(t, time.Now(), scenario.Stall)
	c.orders.AwaitRowOn(t, r.primary.Name)

	plug := unplug(t, r.standby)
	r.primary.AwaitDiagnosis(t, scenario.FailedOver, "problem", "are frozen")
	frozen := time.Now()
	scenario.WaitUntilElapsed(t, frozen, 3*time.Second)
	if rows := c.orders.Rows().Since(frozen); len(rows) > 0 {
		t.Errorf("the frozen database has acknowledged %d rows", len(rows))
	}
	r.primary.RunBlock(t, "standby.md", "resume", scenario.Placeholders{"shop/data", c.orders.Claim})
	c.orders.AwaitRowOn(t, r.primary.Name)

	plug()
	for _, s := range c.servers {
		s.MustShell(t, "nft delete table inet faults")
	}
	c.expectNoFailover(t, r)
}
