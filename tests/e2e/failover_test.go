//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
	"github.com/kelp-project/kelp/tests/internal/website"
)

// With patientKubernetes, only kelp reacts to a node that does not respond.
const patientKubernetes = "args: {controllerManager: [node-monitor-grace-period=1h]}\n"

// steeredCluster has a site with a pod on each node. Clients use the agent caller, and the agent
// victim fails.
type steeredCluster struct {
	server, caller, victim *scenario.Server
	host, visitor, pod     website.Target // who calls the site
}

// Services, DNS and the gateway avoid a node that does not respond, before Kubernetes notices it.
func TestSilentNode(t *testing.T) {
	scenario.NeedHosts(t, 3)
	c := newSteeredCluster(t)
	t.Run("no false alarms", c.noFalseAlarms)
	t.Run("agent is disconnected", c.agentIsDisconnected)
	if !testing.Short() {
		t.Run("without the API", c.withoutAPI)
		t.Run("disabled", c.disabled)
	}
}

func newSteeredCluster(t *testing.T) *steeredCluster {
	s := scenario.OwnServer(t, scenario.SpecNamed("steer-1"), scenario.WithGateway+patientKubernetes+"disable: [helm, metrics-server]\n")
	s.MustStartKelp(t)
	join := func(name string) *scenario.Server {
		agent := scenario.OwnHost(t, scenario.SpecNamed(name), "agent", scenario.AgentConfig(s, s.AgentToken(t)))
		agent.MustStartKelp(t)
		return agent
	}
	c := &steeredCluster{server: s, victim: join("steer-2")}
	s.AwaitDNSOnTwoNodes(t, scenario.Ready, "") // so the caller has none of its own
	c.caller = join("steer-3")
	s.AwaitNoTaints(t, c.caller.Name)
	web, front := website.Site{Name: "web"}, website.Site{Name: "front", Backend: "web", Replicas: 1, Prefers: c.caller.Name}
	s.DeploySites(t, web, front)
	c.host, c.visitor, c.pod = s.ServiceOf(t, web, c.caller), c.caller.GatewayTo(web), s.ServiceOf(t, front, c.caller)
	scenario.AwaitServedBy(t, c.caller, c.pod)
	c.awaitVictimServes(t)
	return c
}

func (c *steeredCluster) awaitVictimServes(t *testing.T) {
	t.Helper()
	scenario.AwaitServedBy(t, c.victim, c.host, c.visitor)
}

func (c *steeredCluster) noFalseAlarms(t *testing.T) {
	c.victim.MustShell(t, dropPackets("input", "ip saddr "+c.caller.Address+" icmp type echo-request counter"))
	c.victim.MustStopKelp(t)
	c.awaitDroppedProbes(t, 12)
	c.victim.MustStartKelp(t)
	c.victim.MustShell(t, dropPackets("input", "iifname host0 numgen random mod 10 0"))
	c.awaitDroppedProbes(t, 24)
	c.victim.MustShell(t, dropNothing)
	for _, s := range []*scenario.Server{c.server, c.caller, c.victim} {
		if alarms := s.MustShell(t, "journalctl | grep -e 'avoiding its pods' -e 'TLS handshake error from "+fmt.Sprint(c.caller.Address)+".*reset' || true"); alarms != "" {
			t.Errorf("%s logged:\n%s", s.Name, alarms)
		}
	}
	c.awaitVictimServes(t)
}

// awaitDroppedProbes waits until the victim has dropped this many more echo requests of the caller.
func (c *steeredCluster) awaitDroppedProbes(t *testing.T, n int) {
	t.Helper()
	const count = `nft list table inet faults | sed -n 's/.*packets \([0-9]*\).*/\1/p'`
	enough := fmt.Sprintf("test $(%s) -ge $((%s + %d))", count, c.victim.MustShell(t, count), n)
	hosts.Eventually(t, scenario.Ready, "the firewall drops probes", func(ctx context.Context) error {
		_, err := c.victim.Shell(ctx, enough)
		return err
	})
}

func (c *steeredCluster) agentIsDisconnected(t *testing.T) {
	c.whileDisconnected(t, func() {
		path := `jsonpath={.items[*].endpoints[?(@.nodeName=="` + c.victim.Name + `")].conditions.ready}`
		if ready := c.server.MustKubectl(t, "get", "endpointslices", "-o", path); ready != "true" {
			t.Errorf("the EndpointSlice no longer lists the pod as ready: %q", ready)
		}
	})
}

func (c *steeredCluster) withoutAPI(t *testing.T) {
	c.server.MustStopKelp(t)
	c.whileDisconnected(t, func() {})
	c.server.MustStartKelp(t)
}

func (c *steeredCluster) disabled(t *testing.T) {
	c.server.MustShell(t, "echo 'failover: {disable: true}' >>/etc/kelp/config.yaml")
	c.server.MustKubectl(t, "-n", "kelp-gateway", "wait", "daemonset/gateway", `--for=jsonpath={.spec.template.spec.containers[0].args[?(@=="--disable-probes")]}`)
	// An agent requests the settings when its server returns, and otherwise every ten minutes.
	c.server.MustStopKelp(t)
	c.server.MustStartKelp(t)
	hosts.Eventually(t, scenario.Ready, "an agent stops its probes", func(ctx context.Context) error {
		_, err := c.caller.Shell(ctx, "(kelp status --components || true) | grep 'peer-probes .*disabled'")
		return err
	})
}

// whileDisconnected disconnects the victim, waits until all clients work, calls check, and connects it again.
func (c *steeredCluster) whileDisconnected(t *testing.T, check func()) {
	if err := scenario.Env.Lab.Disconnect(t.Context(), c.victim.Host); err != nil {
		t.Fatal(err)
	}
	visitors := map[string]*website.Visitor{"host": scenario.Visit(t, c.host), "visitor": scenario.Visit(t, c.visitor), "pod": scenario.Visit(t, c.pod)}
	for name, v := range visitors {
		scenario.AwaitPagesInARow(t, v)
		t.Logf("outage for a %s: %s", name, v.Stop().Outage())
	}
	check()
	if err := scenario.Env.Lab.Reconnect(t.Context(), c.victim.Host); err != nil {
		t.Fatal(err)
	}
	c.awaitVictimServes(t)
}
