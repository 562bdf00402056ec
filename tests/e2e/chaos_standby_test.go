//go:build e2e

package e2e

import (
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/internal/faults"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// pairOfOrders makes three servers work, and returns the victims of a fault: the node of the database
// twice, its standby, and the third server.
func (c *chaos) pairOfOrders(t *testing.T) []*scenario.Server {
	c.heal(t)
	for len(c.servers) < 3 {
		c.join(t, c.spare[0])
		c.heal(t)
	}
	c.pair = c.orders.AwaitArmed(t, c.servers[0])
	primary := serverNamed(c.servers, c.pair.Node)
	standby := serverNamed(c.servers, c.pair.Standby.Node)
	c.log("the database is on %s, and its standby on %s", primary.Name, standby.Name)
	return []*scenario.Server{primary, primary, standby, except(except(c.servers, primary), standby)[0]}
}

// awaitOrdersWithout waits until the database writes while a server is silent.
func (c *chaos) awaitOrdersWithout(t *testing.T, silent *scenario.Server, began time.Time) {
	t.Helper()
	if silent.Name != c.pair.Node {
		c.expectOrdersStay(t, began)
		return
	}
	c.orders.AwaitRowOn(t, c.pair.Standby.Node)
	c.log("the database has failed over after %s", time.Since(began).Round(time.Second))
}

// expectOrdersStay checks that a fault which outlasts a lease neither freezes nor moves the database.
func (c *chaos) expectOrdersStay(t *testing.T, began time.Time) {
	t.Helper()
	scenario.WaitUntilElapsed(t, began, scenario.Stall)
	c.orders.AwaitRowOn(t, c.pair.Node)
}

// checkOrdersDuring checks the database while a server half works.
func (c *chaos) checkOrdersDuring(t *testing.T, f faults.Fault, victim *scenario.Server, began time.Time) {
	t.Helper()
	switch f.Name {
	case faults.Deaf.Name:
		c.awaitOrdersWithout(t, victim, began)
	case faults.QuickReboot.Name: // either node may get it
	case faults.Frozen.Name:
		scenario.WaitUntilElapsed(t, began, scenario.Stall)
		if err := victim.Freeze(false); err != nil {
			t.Fatal(err)
		}
		c.expectOrdersStay(t, began)
	default:
		c.expectOrdersStay(t, began)
	}
}

// clearOfOrders lets a server leave without rows that only it has.
func (c *chaos) clearOfOrders(t *testing.T, s *scenario.Server) {
	c.pairOfOrders(t)
	c.orders.Check(t, s)
	if c.pair.Node == s.Name {
		runVolume(t, s, "move", c.orders.Claim, c.pair.Standby.Node)
		c.snapshot = nil // it expects the volume on that server
	}
}
