//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

const steeredSite = `
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: web, namespace: steer}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec: {containers: [{name: web, image: "` + scenario.WebImage + `", imagePullPolicy: Never}]}
---
apiVersion: v1
kind: Service
metadata: {name: web, namespace: steer}
spec: {selector: {app: web}, ports: [{port: 80, targetPort: 8080}]}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: web, namespace: steer}
spec:
  rules: [{http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}]}}]
`

// steeredCluster has a site with a pod on each node. Clients use the agent caller, and the agent
// victim fails.
type steeredCluster struct {
	server, caller, victim *scenario.Server
	victimPod              string
	clients                map[string]func(context.Context) (string, error)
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
	// With this setting, only the probes can explain that requests succeed.
	const patient = "args: {controllerManager: [node-monitor-grace-period=1h]}\n"
	s := scenario.OwnServer(t, scenario.SpecNamed("steer-1"), scenario.WithGateway+patient+"disable: [helm, metrics-server]\n")
	s.MustStartKelp(t)
	join := func(name string) *scenario.Server {
		agent := scenario.OwnHost(t, scenario.SpecNamed(name), "agent", scenario.AgentConfig(s, s.AgentToken(t)))
		agent.MustStartKelp(t)
		return agent
	}
	c := &steeredCluster{server: s, victim: join("steer-2")}
	s.AwaitDNSOnTwoNodes(t, scenario.Ready, "") // so the caller has none of its own
	c.caller = join("steer-3")
	s.MakeNamespace(t, "steer")
	s.Apply(t, steeredSite)
	c.victimPod = c.awaitPodOn(t, c.victim)
	callerPod := c.awaitPodOn(t, c.caller)
	service := s.MustKubectl(t, "-n", "steer", "get", "service", "web", "-o", "jsonpath={.spec.clusterIP}")
	id := s.AwaitPodNamed(t, "steer", callerPod, scenario.PodUp).Status.ContainerStatuses[0].ContainerID
	c.clients = map[string]func(context.Context) (string, error){
		"host": func(ctx context.Context) (string, error) { return hosts.Get(ctx, c.caller.Dial, "http://"+service+"/") },
		"visitor": func(ctx context.Context) (string, error) {
			return hosts.Get(ctx, scenario.Env.Lab.Dial, fmt.Sprintf("http://%s/", c.caller.Address))
		},
		"pod": func(ctx context.Context) (string, error) {
			return c.caller.Run(ctx, "kelp", "crictl", "exec", strings.TrimPrefix(id, "containerd://"), "web", "get", "http://web/")
		},
	}
	c.awaitVictimServes(t)
	return c
}

func (c *steeredCluster) awaitPodOn(t *testing.T, node *scenario.Server) (name string) {
	t.Helper()
	hosts.Eventually(t, scenario.Ready, node.Name+" has a pod of the site", func(ctx context.Context) (err error) {
		name, err = c.server.Kubectl(ctx, "-n", "steer", "get", "pods", "--field-selector=spec.nodeName="+node.Name, "-o", "jsonpath={.items[0].metadata.name}")
		return err
	})
	return name
}

func (c *steeredCluster) awaitVictimServes(t *testing.T) {
	t.Helper()
	for name, get := range c.clients {
		hosts.Eventually(t, scenario.Ready, "a "+name+" reaches "+c.victimPod, func(ctx context.Context) error {
			page, err := get(ctx)
			if err == nil && !strings.Contains(page, c.victimPod) {
				err = fmt.Errorf("got %q", page)
			}
			return err
		})
	}
}

func (c *steeredCluster) noFalseAlarms(t *testing.T) {
	const table = "nft add table inet faults; nft add chain inet faults in '{ type filter hook input priority -10; }'; "
	c.victim.MustShell(t, table+fmt.Sprintf("nft add rule inet faults in ip saddr %s icmp type echo-request counter drop", c.caller.Address))
	c.victim.MustStopKelp(t)
	c.awaitDroppedProbes(t, 12)
	c.victim.MustStartKelp(t)
	c.victim.MustShell(t, "nft add rule inet faults in iifname host0 numgen random mod 10 0 drop")
	c.awaitDroppedProbes(t, 24)
	c.victim.MustShell(t, "nft delete table inet faults")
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
		if ready := c.server.MustKubectl(t, "-n", "steer", "get", "endpointslices", "-o", path); ready != "true" {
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
	var clients sync.WaitGroup
	for name, get := range c.clients {
		clients.Go(func() { awaitRequestsInARow(t, name, get) })
	}
	clients.Wait()
	check()
	if err := scenario.Env.Lab.Reconnect(t.Context(), c.victim.Host); err != nil {
		t.Fatal(err)
	}
	c.awaitVictimServes(t)
}

// awaitRequestsInARow waits until more requests succeed than chance allows with one dead pod of three.
func awaitRequestsInARow(t *testing.T, client string, get func(context.Context) (string, error)) {
	start, gap, failed := time.Now(), time.Duration(0), 0
	err := hosts.Until(t.Context(), scenario.Ready, func(ctx context.Context) error {
		for range 25 {
			sent := time.Now()
			_, err := get(ctx)
			if err != nil || time.Since(sent) > 2*time.Second {
				gap = time.Since(start)
			}
			if err != nil {
				failed++
				return err
			}
		}
		return nil
	})
	if err != nil {
		t.Errorf("requests of a %s keep failing: %v", client, err)
	}
	t.Logf("%s: %d requests failed; the last slow or failed one ended after %.1f s", client, failed, gap.Seconds())
}
