//go:build e2e

package e2e

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// checkMTU compares the MTU of the pods that scenario.CheckConnectivity created.
func checkMTU(t *testing.T, s *scenario.Server, namespace, want string, all ...*scenario.Server) {
	t.Helper()
	for _, h := range all {
		if got := s.MustKubectl(t, "-n", namespace, "exec", "on-"+h.Name, "--", "cat", "/sys/class/net/eth0/mtu"); got != want {
			t.Errorf("the pod on %s has MTU %s, want %s", h.Name, got, want)
		}
	}
}

// An agent that starts first waits for its server, joins and runs pods. While the server is down,
// it keeps running and can restart.
func TestAgent(t *testing.T) {
	scenario.NeedHosts(t, 2)
	const secret = "a-secret-that-both-were-given"
	const apiName, apiAddress = "api.example.test", "198.51.100.9" // such as those of a load balancer
	// With the default grace period, a slow test would see the node become unreachable.
	const gracePeriod = "args: {controllerManager: [node-monitor-grace-period=10m]}\n"
	s := scenario.OwnServer(t, scenario.SpecNamed("server"), gracePeriod+"token: "+secret+"\napi: {tlsSANs: ["+apiName+", "+apiAddress+"]}\n")
	agent := scenario.OwnHost(t, scenario.SpecNamed("agent"), "agent", scenario.AgentConfig(s, secret))

	agent.MustShell(t, "systemctl start --no-block kelp")
	agent.AwaitLog(t, scenario.Soon, "waiting for a server")
	s.MustStartKelp(t)
	node := s.AwaitNode(t, "agent", scenario.Joined)
	if role, has := node.Labels["node-role.kubernetes.io/control-plane"]; has {
		t.Errorf("the agent has the control plane label %q", role)
	}
	agent.CheckError(t, "this machine is an agent", "certificate", "rotate")
	namespace := s.Namespace(t, "agents")
	scenario.CheckConnectivity(t, s, namespace, s, agent)
	checkMTU(t, s, namespace, "1450", s, agent) // a VXLAN header less than the hosts' 1500
	t.Run("runs a replica of CoreDNS", func(t *testing.T) {
		s.AwaitDNSOnTwoNodes(t, scenario.PodUp, "")
		s.AwaitName(t, 2*scenario.Ready, "agent", agent.Address) // the kubelet updates ConfigMaps once a minute
	})

	if out := s.MustKubectl(t, "-n", namespace, "logs", "on-agent"); out == "" {
		t.Error("kubectl logs prints nothing for a pod on the agent")
	}
	hosts.Eventually(t, scenario.PodUp, "metrics of the agent are available", func(ctx context.Context) error {
		_, err := s.Kubectl(ctx, "top", "node", "agent")
		return err
	})
	t.Run("has no keys of the server", func(t *testing.T) {
		out := agent.MustShell(t, `find /var/lib/kelp /etc/kelp -xdev -name '*-ca.key' -o -xdev -name 'service*key' -o -xdev -name 'admin*'`)
		if out != "" {
			t.Errorf("the agent has keys of the server: %s", out)
		}
		agent.MustShell(t, `test -z "$(find /var/lib/kelp -name '*.key' -perm /077)"`)
	})
	t.Run("cannot get private keys", func(t *testing.T) { checkNoKeyIsServed(t, s, agent, s.AgentToken(t)) })
	t.Run("cannot change other nodes", func(t *testing.T) { checkAgentCannotChangeOtherNodes(t, s, agent) })
	t.Run("cannot claim addresses of other nodes", func(t *testing.T) { checkAgentCannotClaimAddresses(t, s, agent) })
	t.Run("gets no API server certificate", func(t *testing.T) { checkAgentGetsNoAPICertificate(t, s, agent, apiName, apiAddress) })
	t.Run("opens no ports to other machines", func(t *testing.T) {
		for _, port := range []int{6443, 6444, 10248, 10249, 10256} {
			if conn, err := s.Dial(t.Context(), "tcp", fmt.Sprintf("%s:%d", agent.Address, port)); err == nil && port != 10256 {
				_ = conn.Close()
				t.Errorf("port %d of the agent is open to other machines", port)
			}
		}
	})
	t.Run("applies configuration changes and reports metrics", func(t *testing.T) {
		awaitLabels := func(want string) {
			t.Helper()
			hosts.Eventually(t, scenario.Soon, "the agent has the labels and the taint "+want, func(ctx context.Context) error {
				out, err := s.Kubectl(ctx, "get", "node", "agent", "-o", `jsonpath={.metadata.labels.example\.test/live} {.metadata.labels.node-role\.kubernetes\.io/worker} {.spec.taints[*].key}`)
				if err == nil && strings.TrimSpace(out) != want {
					err = fmt.Errorf("it has %q", out)
				}
				return err
			})
		}
		agent.MustWriteFile(t, scenario.ConfigFile, scenario.AgentConfig(s, secret)+"node: {labels: [example.test/live=agent, node-role.kubernetes.io/worker=yes], taints: ['example.test/slow=:PreferNoSchedule']}\n")
		awaitLabels("agent yes example.test/slow")
		agent.MustWriteFile(t, scenario.ConfigFile, scenario.AgentConfig(s, secret)+"node-label: [example.test/live=again]\n")
		awaitLabels("again")
		if out := s.MustKubectl(t, "get", "--raw", "/v1-kelp/nodes/agent/metrics"); !strings.Contains(out, "kelp_tunnel_connections 1") || strings.Contains(out, "kelp_snapshots") {
			t.Errorf("want metrics of a tunnel and none of snapshots, got\n%s", out)
		}
		s.AwaitOutput(t, "kelp kubectl get --raw /v1-kelp/nodes/agent/readyz/kubelet", "ok")
	})
	t.Run("load balancers skip nodes with the port in use", func(t *testing.T) { checkPortsInUse(t, s, agent) })
	t.Run("provisions volumes", func(t *testing.T) { checkVolumesOnAgent(t, s, agent, namespace) })
	t.Run("runs no pods with administrator permissions", func(t *testing.T) { checkNoPodIsAdmin(t, s) })
	t.Run("network policies", func(t *testing.T) {
		scenario.FullOnly(t)
		checkNetworkPolicies(t, s, agent, namespace)
	})
	t.Run("is reachable only through its tunnel", func(t *testing.T) { checkTunnel(t, s, agent, namespace) })
	t.Run("restores routes to other nodes", func(t *testing.T) {
		scenario.FullOnly(t)
		checkRestoredRoutes(t, s, agent, namespace)
	})
	t.Run("doctor reports network problems", func(t *testing.T) {
		s.AwaitDiagnosis(t, scenario.Soon, "good", "network: 2 addresses of other nodes and their pod networks are reachable")
		agent.AwaitDiagnosis(t, scenario.Soon, "good", "api: https://127.0.0.1:6444 responds")
		agent.AwaitDiagnosis(t, scenario.Soon, "good", "nodes: 1 of 1 nodes are ready")
		// The allocator can skip ranges, so the second node does not always get the second one.
		pods, _, _ := strings.Cut(s.MustKubectl(t, "get", "node", "agent", "-o", "jsonpath={.spec.podCIDR}"), "/")
		agent.MustShell(t, "nft 'add table inet overlay; add chain inet overlay in { type filter hook input priority -300; }; add rule inet overlay in udp dport 8472 drop'")
		s.AwaitDiagnosis(t, scenario.Soon, "problem", "network: the pod network of node agent is unreachable at "+pods+":10250", "packets between pods on different nodes are dropped", "allow in the firewalls: 8472/udp between nodes", "ip -brief link")
		agent.MustShell(t, "nft delete table inet overlay")
		s.AwaitNoProblem(t, scenario.Soon, "network")
		agent.MustStopKelp(t)
		s.AwaitDiagnosis(t, scenario.Soon, "problem", "nodes: the API server cannot reach the kubelet of node agent", "on agent: kelp status")
		agent.MustStartKelp(t)
		s.AwaitNoProblem(t, 3*scenario.Soon, "nodes")
	})
	t.Run("runs and restarts without the server", func(t *testing.T) {
		pod := s.AwaitPod(t, namespace, "host=agent", scenario.Soon)
		s.MustStopKelp(t)
		agent.MustStopKelp(t)
		agent.MustShell(t, "systemctl start --no-block kelp")
		agent.AwaitLog(t, 2*scenario.Soon, "using stored cluster settings")
		agent.AwaitDiagnosis(t, scenario.Soon, "problem", "api: the API server at https://127.0.0.1:6444 is unreachable", "no server is reachable", "on a server: kelp doctor")
		scenario.AwaitPage(t, scenario.Soon, agent.Dial, "http://"+pod.Status.PodIP+":8080/")
		s.MustStartKelp(t)
		s.AwaitNode(t, "agent", scenario.Joined)
		again := s.AwaitPod(t, namespace, "host=agent", scenario.PodUp)
		if again.UID != pod.UID || again.Status.ContainerStatuses[0].RestartCount != 0 {
			t.Errorf("the pod was restarted: %v", again.Status.ContainerStatuses)
		}
	})
}

// checkRestoredRoutes removes the agent's routes to other nodes, as another program could. Pods on
// both hosts reach each other again without a restart.
func checkRestoredRoutes(t *testing.T, s, agent *scenario.Server, namespace string) {
	t.Helper()
	before := agent.PID(t)
	page := "http://" + s.AwaitPod(t, namespace, "host="+s.Name, scenario.Soon).Status.PodIP + ":8080/"
	for _, remove := range []string{
		"ip route flush dev flannel.1; ip neighbour flush dev flannel.1 nud permanent",
		`bridge fdb show dev flannel.1 | while read -r mac rest; do bridge fdb delete "$mac" dev flannel.1 dst ` + s.Address + "; done",
		"ip link delete flannel.1",
	} {
		agent.MustShell(t, remove)
		scenario.AwaitPage(t, scenario.Soon, agent.Dial, page)
	}
	scenario.CheckConnectivity(t, s, namespace, s, agent)
	if after := agent.PID(t); after != before {
		t.Errorf("kelp restarted: the process was %s and is %s", before, after)
	}
}

// joinError runs kelp agent on the host, whose join request is rejected, and returns the error.
func joinError(t *testing.T, h *scenario.Server, args ...string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 2*scenario.Ready)
	defer cancel()
	r, err := h.Exec(ctx, "", append([]string{hosts.KelpPath, "agent"}, args...)...)
	if err != nil || r.Code == 0 {
		t.Fatalf("kelp agent %s: exit status %d, %v; want an error about the join request\n%s", args, r.Code, err, r.Stderr)
	}
	lines := strings.Split(strings.TrimSpace(r.Stderr), "\n")
	return lines[len(lines)-1]
}

// Machines join only with a valid token, and cannot use the name of another machine.
func TestTokensAndNames(t *testing.T) {
	scenario.NeedHosts(t, 4)
	s := scenario.OwnServer(t, scenario.SpecNamed("tokens"), "")
	s.MustStartKelp(t)
	guest := scenario.OwnHost(t, scenario.SpecNamed("guest"), "agent", "")
	token := func(args ...string) string { return s.MustShell(t, hosts.KelpPath+" token "+strings.Join(args, " ")) }
	file := func(token string) string {
		guest.MustWriteFile(t, "/etc/kelp/token", token+"\n")
		return "--token-file=/etc/kelp/token"
	}
	server := "--server=https://" + s.Address + ":6443"
	valid := s.AgentToken(t)

	wrong := valid[:len(valid)-4] + "AAAA"
	caHash := strings.Split(valid, ".")[1]
	otherCluster := strings.Replace(valid, caHash, strings.Repeat("0", len(caHash)), 1)
	expired := token("create", "--ttl=1s")
	deleted := token("create")
	token("delete", strings.Split(deleted, ".")[3])
	hosts.Eventually(t, scenario.Soon, "the token has expired", func(ctx context.Context) error {
		out, err := s.Run(ctx, hosts.KelpPath, "token", "list")
		if err == nil && !strings.Contains(out, "expired") {
			err = errors.New(out)
		}
		return err
	})
	for name, c := range map[string]struct{ token, want string }{
		"wrong secret":    {wrong, "the token is invalid"},
		"another cluster": {otherCluster, "CA does not match the token"},
		"expired":         {expired, "expired"},
		"deleted":         {deleted, "the token is invalid"},
		"malformed":       {"kelp1.nonsense", "token"},
	} {
		t.Run(name, func(t *testing.T) {
			if got := joinError(t, guest, server, file(c.token)); !scenario.ContainsFold(got, c.want) {
				t.Errorf("the error is %q, want %q in it", got, c.want)
			}
		})
	}
	t.Run("name of another machine", func(t *testing.T) {
		got := joinError(t, guest, server, file(valid), "--node-name=tokens")
		if !strings.Contains(got, "a name of the API server on tokens") {
			t.Errorf("the error is %q", got)
		}
	})
	if nodes := s.MustKubectl(t, "get", "nodes", "-o", "name"); nodes != "node/tokens" {
		t.Errorf("after the rejected requests, the nodes are %s", nodes)
	}
	t.Run("single use", func(t *testing.T) {
		once := token("create", "--once", "--description=for-the-guest")
		guest.MustWriteFile(t, "/etc/kelp/config.yaml", scenario.AgentConfig(s, once))
		guest.MustStartKelp(t)
		s.AwaitNode(t, "guest", scenario.Joined)
		s.AwaitLog(t, scenario.Soon, fmt.Sprintf("accepted join request address=%s name=%q path=/v1-kelp/node", guest.Address, "agent token "+strings.Split(once, ".")[3]))
		second := scenario.OwnHost(t, scenario.SpecNamed("second"), "agent", "")
		second.MustWriteFile(t, "/etc/kelp/token", once+"\n")
		if got := joinError(t, second, server, "--token-file=/etc/kelp/token"); !strings.Contains(got, "has been used") {
			t.Errorf("the error is %q", got)
		}
		for _, seen := range []string{"for-the-guest", base64.StdEncoding.EncodeToString([]byte("for-the-guest"))} {
			if objects := s.MustKubectl(t, "get", "secrets,configmaps", "-A", "-o", "yaml"); strings.Contains(objects, seen) {
				t.Error("a cluster administrator can read the token through the Kubernetes API")
			}
		}
		// A machine that has joined needs no token to restart.
		guest.MustStopKelp(t)
		guest.MustStartKelp(t)
	})
	t.Run("rotate", func(t *testing.T) {
		token("rotate")
		second := scenario.OwnHost(t, scenario.SpecNamed("third"), "agent", "")
		second.MustWriteFile(t, "/etc/kelp/token", valid+"\n")
		if got := joinError(t, second, server, "--token-file=/etc/kelp/token"); !strings.Contains(got, "the token is invalid") {
			t.Errorf("the error for the old token is %q", got)
		}
		s.RunBlock(t, "grow.md", "no-default", nil)
		second.MustWriteFile(t, "/etc/kelp/token", s.AgentToken(t)+"\n")
		if got := joinError(t, second, server, "--token-file=/etc/kelp/token"); !strings.Contains(got, "run kelp token create on a server") {
			t.Errorf("the error for the deleted default token is %q", got)
		}
		token("rotate", "--ttl=1h")
		second.MustWriteFile(t, "/etc/kelp/config.yaml", scenario.AgentConfig(s, s.AgentToken(t)))
		second.MustStartKelp(t)
		s.AwaitNode(t, "third", scenario.Joined)
	})
	t.Run("evict", func(t *testing.T) { checkEviction(t, s, guest) })
}

// This holds for all network backends; TestAgent covers vxlan.
func TestPodsOnDifferentNodesReachEachOther(t *testing.T) {
	for backend, name := range map[string]string{"host-gw": "gw", "wireguard-native": "wg"} {
		t.Run(backend, func(t *testing.T) {
			scenario.NeedHosts(t, 2)
			s := scenario.OwnServer(t, scenario.SpecNamed(name+"-server"), "network: {backend: "+backend+"}\n")
			if _, err := s.StartKelp(t.Context()); err != nil {
				// Without kernel support, the error message is all that can be tested.
				if out := s.Log(t); strings.Contains(out, "cannot create wireguard interfaces") && !kernelSupports(t, s, "wireguard") {
					return
				}
				t.Fatal(err)
			}
			agent := scenario.OwnHost(t, scenario.SpecNamed(name+"-agent"), "agent", scenario.AgentConfig(s, s.AgentToken(t)))
			// The default route uses an interface that does not reach other nodes.
			agent.MustShell(t, "ip link add uplink type veth peer name nowhere; ip link set nowhere up; ip addr add 192.0.2.5/24 dev uplink; ip link set uplink up; ip route replace default via 192.0.2.1")
			agent.MustWriteFile(t, "/etc/kelp/config.yaml.d/address.yaml", "node: {ips: ["+agent.Address+"], externalIPs: [203.0.113.9]}\n")
			agent.MustStartKelp(t)
			if node := s.AwaitNode(t, name+"-agent", scenario.Joined); node.Status.Addresses[0].Address != agent.Address {
				t.Errorf("the node has addresses %v, want %s", node.Status.Addresses, agent.Address)
			}
			hosts.Eventually(t, scenario.Soon, "the node has its external address", func(ctx context.Context) error {
				out, err := s.Kubectl(ctx, "get", "node", name+"-agent", "-o", `jsonpath={.status.addresses[?(@.type=="ExternalIP")].address}`)
				if err == nil && out != "203.0.113.9" {
					err = fmt.Errorf("it has %q", out)
				}
				return err
			})
			namespace := s.Namespace(t, "across")
			scenario.CheckConnectivity(t, s, namespace, s, agent)
			checkMTU(t, s, namespace, map[string]string{"host-gw": "1500", "wireguard-native": "1420"}[backend], s, agent)
		})
	}
}

// kernelSupports reports whether interfaces of this type can be created.
func kernelSupports(t *testing.T, s *scenario.Server, link string) bool {
	t.Helper()
	r, err := s.Exec(t.Context(), "", "sh", "-c", "ip link add probe0 type "+link+" && ip link delete probe0")
	if err != nil {
		t.Fatal(err)
	}
	return r.Code == 0
}
