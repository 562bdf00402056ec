//go:build e2e

package e2e

import (
	"testing"

	"github.com/kelp-project/kelp/tests/internal/scenario"
	"github.com/kelp-project/kelp/tests/internal/website"
)

// startVisitors deploys a site with two tiers and another one. Each has a visitor at the agent, which is
// the only machine that never leaves. Their requests may fail, but must not reach the wrong pod.
func (c *chaos) startVisitors(t *testing.T) {
	shop, blog := website.Site{Name: "shop", Backend: chaosBack.Name, Replicas: 2}, website.Site{Name: "blog", Replicas: 1}
	c.servers[0].DeploySites(t, shop, blog, chaosFront, chaosBack)
	c.visitors = []*website.Visitor{scenario.Visit(t, c.agent.GatewayTo(shop)), scenario.Visit(t, c.agent.GatewayTo(blog))}
	c.awaitSites(t)
}

// awaitSites waits until all visitors get their pages.
func (c *chaos) awaitSites(t *testing.T) {
	t.Helper()
	for i, v := range c.visitors {
		scenario.AwaitPagesInARow(t, v)
		seen := v.Log().Outage()
		c.log("visitor %d: %d of %d requests have failed", i+1, seen.Failed, seen.Requests)
	}
}
