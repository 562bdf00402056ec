//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// exposedPod responds on a port of a load balancer, a node port and a host port.
const exposedPod = `
apiVersion: v1
kind: Pod
metadata: {name: shop, labels: {app: shop}}
spec:
  nodeName: two-agent
  terminationGracePeriodSeconds: 1
  containers: [{name: web, image: ` + scenario.WebImage + `, imagePullPolicy: Never, ports: [{containerPort: 8080, hostPort: 8091}]}]
---
apiVersion: v1
kind: Service
metadata: {name: shop}
spec: {type: LoadBalancer, selector: {app: shop}, ports: [{port: 8090, targetPort: 8080, nodePort: 30090}]}
`

// nodePolicy rejects new Nodes as forbidden, for which the kubelet logs no reason.
const nodePolicy = `
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: nodes}
spec:
  matchConstraints: {resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [nodes]}]}
  validations: [{expression: "false", reason: Forbidden, message: nodes need a ticket}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: nodes}
spec: {policyName: nodes, validationActions: [Deny]}
`

// addVPN gives a host a second network with the best default route.
const addVPN = `set -e
ip link add vpn0 type veth peer name vpn1; ip address add 172.29.8.6/24 dev vpn0; ip link set vpn0 up; ip link set vpn1 up
ip route add default via ` + hosts.Gateway + ` metric 100; ip route delete default via ` + hosts.Gateway + ` metric 0
ip route add default via 172.29.8.1 metric 50`

// Hosts with a second network: kelp refuses ranges that overlap it, waits for the configured interface,
// keeps the address of a node, and serves on all addresses.
func TestTwoNetworks(t *testing.T) {
	scenario.NeedHosts(t, 2)
	s := scenario.OwnServer(t, scenario.SpecNamed("two-server"), "cluster-init: True\nflannel-iface: host0\nkube-proxy-arg: [metrics-bind-address=0.0.0.0]\n")
	s.MustShell(t, addVPN+"; ip route add 10.43.7.0/24 via 172.29.8.1")
	s.CheckError(t, "10.43.0.0/16 overlaps the route to 10.43.7.0/24 on vpn0", "server")
	s.MustShell(t, "ip route delete 10.43.7.0/24; ip address delete "+s.Address+"/24 dev host0; systemctl start --no-block kelp")
	s.AwaitDiagnosis(t, scenario.Soon, "problem", "kelp is waiting for an address", "no interface host0 with an IPv4 address")
	s.MustShell(t, "ip address add "+s.Address+"/24 dev host0")
	s.MustStartKelp(t)
	awaitAddress(t, s, s)

	agent := scenario.OwnHost(t, scenario.SpecNamed("two-agent"), "agent", scenario.AgentConfig(s, s.AgentToken(t)))
	t.Run("the agent would lose a network", func(t *testing.T) {
		agent.MustShell(t, "ip route add 10.42.7.0/24 via "+hosts.Gateway)
		defer agent.MustShell(t, "ip route delete 10.42.7.0/24")
		agent.CheckError(t, "10.42.0.0/16 overlaps the route to 10.42.7.0/24", "agent")
	})
	t.Run("the API server rejects the node", func(t *testing.T) {
		s.Apply(t, nodePolicy)
		defer s.MustKubectlInput(t, nodePolicy, "delete", "-f", "-")
		s.AwaitOutput(t, `echo '{"apiVersion": "v1", "kind": "Node", "metadata": {"name": "a"}}' | kelp kubectl create --dry-run=server -f - 2>&1 | grep -c ticket`, "1")
		agent.MustShell(t, "systemctl start --no-block kelp")
		agent.AwaitLog(t, scenario.Ready, "nodes need a ticket")
		agent.AwaitDiagnosis(t, scenario.Soon, "problem", "component kubelet", "register node two-agent", "nodes need a ticket")
	})
	agent.MustStartKelp(t)
	s.AwaitNode(t, agent.Name, scenario.Joined)
	s.Apply(t, exposedPod)
	s.AwaitPodNamed(t, "default", "shop", scenario.PodUp)

	awaitPorts := func(t *testing.T, address string) {
		for _, port := range []int{8090, 30090, 8091} {
			scenario.AwaitPage(t, scenario.Soon, s.Dial, fmt.Sprintf("http://%s:%d/", address, port))
		}
	}
	t.Run("second address", func(t *testing.T) {
		s.MustShell(t, "ip address add 10.99.0.1/24 dev host0")
		agent.MustShell(t, "ip address add 10.99.0.2/24 dev host0")
		awaitPorts(t, "10.99.0.2")
		agent.MustShell(t, "curl -sSf --max-time 20 http://10.99.0.1:10249/metrics >/dev/null")
	})
	t.Run("nft flush ruleset", func(t *testing.T) {
		const tables = "nft list tables | grep -E 'kelp|flannel|cni_hostport|kube-proxy' | grep -v 'ip6 [kc]' | sort" // the cluster has only IPv4
		before := agent.MustShell(t, tables)
		agent.MustShell(t, "nft flush ruleset")
		awaitPorts(t, "10.99.0.2")
		agent.AwaitOutput(t, tables, before)
	})
	t.Run("new default route and a restart", func(t *testing.T) {
		agent.MustShell(t, addVPN)
		agent.MustStopKelp(t)
		agent.MustStartKelp(t)
		awaitAddress(t, s, agent)
		awaitPorts(t, agent.Address)
	})
}

// awaitAddress waits until the node of a host has the host's first address.
func awaitAddress(t *testing.T, s, of *scenario.Server) {
	t.Helper()
	hosts.Eventually(t, scenario.Soon, "the node has the address "+of.Address, func(ctx context.Context) error {
		out, err := s.Kubectl(ctx, "get", "node", of.Name, "-o", `jsonpath={.status.addresses[?(@.type=="InternalIP")].address}`)
		if err == nil && out != of.Address {
			err = errors.New("it has " + out)
		}
		return err
	})
}
