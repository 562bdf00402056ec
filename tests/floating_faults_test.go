//go:build e2e

package tests

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"testing"

	"github.com/kelp-project/kelp/tests/hosts"
)

func (c *floatingCluster) kelpRestartsAndStops(t *testing.T) {
	fullOnly(t)
	holder := c.awaitHolder(t, floatingSite)
	user := newVisitor(t, c.client)
	user.Transport.(*http.Transport).DialContext = func(ctx context.Context, network, _ string) (net.Conn, error) {
		return env.lab.Dial(ctx, network, floatingSite+":443")
	}
	load := user.load(t, "https://shop.example.com/")
	load.awaitRequests(t)
	holder.run(t, "systemctl restart kelp")
	load.awaitRequests(t)
	load.finish(t)
	if now := c.awaitHolder(t, floatingSite); now != holder {
		t.Errorf("the site moved from %s to %s during a restart", holder.Name, now.Name)
	}
	c.awaitHealthy(t)

	holder = c.awaitHolder(t, floatingSite)
	holder.stopKelp(t)
	c.awaitHolder(t, floatingSite, holder) // long before the address would expire
	c.awaitHolder(t, floatingAPI, holder)
	holder.start(t)
	c.awaitHealthy(t)
}

func (c *floatingCluster) addressIsFlushed(t *testing.T) {
	fullOnly(t)
	holder := c.awaitHolder(t, floatingSite)
	holder.run(t, "ip address flush dev host0 to "+floatingSite+"; nft delete table inet kelp_floating")
	c.awaitSite(t)
	holder.awaitOutput(t, "nft list tables | grep -c kelp_floating", "1")
	holder.awaitOutput(t, "ip -o route get "+c.client.Address+" | grep -o 'src [0-9.]*'", "src "+holder.Address)
}

// onlyOnAgent is a Service with an annotation of MetalLB, whose only pod runs on the agent. That pod
// has the Service's port as a host port, too, which leads nowhere.
const onlyOnAgent = `
apiVersion: v1
kind: Pod
metadata: {name: local, namespace: gateway, labels: {app: local}}
spec:
  nodeName: float-agent
  containers: [{name: web, image: "` + webImage + `", imagePullPolicy: Never, ports: [{containerPort: 9, hostPort: 8081}]}]
---
apiVersion: v1
kind: Service
metadata: {name: local, namespace: gateway, annotations: {metallb.io/loadBalancerIPs: ` + floatingOfOthers + `}}
spec: {type: LoadBalancer, externalTrafficPolicy: Local, selector: {app: local}, ports: [{port: 8081, targetPort: 8080}]}
`

func (c *floatingCluster) foreignMachineAndAgent(t *testing.T) {
	fullOnly(t)
	one := c.servers[0]
	agent := ownHost(t, specNamed("float-agent"), "agent", fmt.Sprintf("server: https://%s:6443\ntoken: %s\n", floatingAPI, one.agentToken(t)))
	agent.start(t)
	c.client.run(t, "ip address add "+floatingOfOthers+"/24 dev host0")
	one.apply(t, onlyOnAgent)
	one.awaitPodNamed(t, "gateway", "local", podUp)
	foreign := floatingOfOthers + " gateway/local - in use by a foreign machine with the MAC address " + c.client.mac(t)
	one.awaitStatusLine(t, foreign)
	agent.awaitStatusLine(t, foreign)
	one.awaitDiagnosis(t, soon, "problem", floatingOfOthers, "foreign machine", c.client.mac(t))
	awaitResponder(t, one, floatingOfOthers, c.client)

	c.client.run(t, "ip address delete "+floatingOfOthers+"/24 dev host0")
	awaitResponder(t, c.client, floatingOfOthers, agent)
	c.awaitCommand(t, "curl -sSf --max-time 5 http://"+floatingOfOthers+":8081/", "hello from ")
	one.awaitStatusLine(t, floatingOfOthers+" gateway/local float-agent")

	agent.write(t, "/usr/local/bin/kelp-killall.sh", packaged(t, "kelp-killall.sh"))
	agent.run(t, "sh /usr/local/bin/kelp-killall.sh")
	agent.awaitOutput(t, "ip -o address show to "+floatingOfOthers+"; nft list tables | grep kelp_floating || true", "")
	one.kubectl(t, "delete", "node", agent.Name)
	one.kubectlInput(t, onlyOnAgent, "delete", "--force", "--ignore-not-found", "-f", "-")
}

func (c *floatingCluster) partition(t *testing.T) {
	fullOnly(t)
	holder := c.awaitHolder(t, floatingSite)
	if err := env.lab.Partition(t.Context(), holder.Host); err != nil {
		t.Fatal(err)
	}
	c.awaitHolder(t, floatingSite, holder)
	holder.awaitOutput(t, "ip -o address show to "+floatingSite+" | wc -l", "1")
	if err := env.lab.Heal(t.Context(), holder.Host); err != nil {
		t.Fatal(err)
	}
	c.awaitHolder(t, floatingSite)
	c.awaitHolder(t, floatingAPI)
	c.awaitHealthy(t)
}

func (c *floatingCluster) addressChangesToIPv6(t *testing.T) {
	fullOnly(t)
	one := c.servers[0]
	one.runBlock(t, "ha.md", "virtual-address", placeholders{"10.0.0.100", floatingAPI6})
	holder := c.awaitHolder(t, floatingAPI6)
	for _, s := range c.servers {
		s.awaitStatusLine(t, floatingAPI6+" API float-")
		s.awaitOutput(t, "ip -o address show to "+floatingAPI, "")
	}
	c.client.write(t, "/root/kelp.yaml", c.servers[2].run(t, "kelp kubeconfig"))
	c.client.run(t, "grep -qF 'server: https://["+floatingAPI6+"]:6443' /root/kelp.yaml")
	c.awaitKubectl(t)
	if err := env.lab.Disconnect(t.Context(), holder.Host); err != nil {
		t.Fatal(err)
	}
	c.awaitKubectl(t)
	if err := env.lab.Reconnect(t.Context(), holder.Host); err != nil {
		t.Fatal(err)
	}
	c.awaitHealthy(t)
}

// quorumIsLost switches off two servers at once. The site moves to the third one, and stays while
// kelp restarts there.
func (c *floatingCluster) quorumIsLost(t *testing.T) {
	fullOnly(t)
	holder := c.awaitHolder(t, floatingSite)
	others := c.serversExcept(holder)
	last := others[1]
	if err := env.lab.Disconnect(t.Context(), others[0].Host); err != nil {
		t.Fatal(err)
	}
	switchOff(t, holder)
	awaitResponder(t, c.client, floatingSite, last)
	c.awaitSite(t)
	before := last.pid(t)
	last.run(t, "systemctl restart --no-block kelp")
	hosts.Eventually(t, ready, "kelp has restarted and has the site", func(ctx context.Context) error {
		_, err := last.Shell(ctx, "pid=$(systemctl show --property=MainPID --value kelp); test $pid != "+before+
			" && journalctl _PID=$pid | grep 'acquired floating address' | grep -qF "+floatingSite)
		return err
	})
	c.awaitSite(t)
	last.awaitStatusLine(t, floatingSite+" kelp-gateway/gateway "+last.Name)
}
