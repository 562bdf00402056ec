//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// haCluster is a cluster of three servers and an agent behind a load balancer, in which tests cause
// failures.
type haCluster struct {
	t       *testing.T // the parent test: hosts that a subtest boots exist until its end
	servers map[string]*scenario.Server
	agent   *scenario.Server
	lb      *hosts.Host
	tlsSANs string // the configuration of servers for lb
	ledger  *scenario.Ledger
}

// leader returns the server with the etcd leader.
func (c *haCluster) leader(t *testing.T) *scenario.Server {
	t.Helper()
	var found *scenario.Server
	hosts.Eventually(t, scenario.Soon, "etcd has a leader", func(ctx context.Context) error {
		for _, s := range c.servers {
			list, err := s.EtcdMembers(ctx)
			if err != nil {
				return err
			}
			for _, m := range list {
				if m.Leader {
					found = c.servers[m.Name]
					return nil
				}
			}
		}
		return errors.New("no member is the leader")
	})
	return found
}

// otherServer returns a server other than these.
func (c *haCluster) otherServer(not ...*scenario.Server) *scenario.Server {
	for _, s := range c.servers {
		if !slices.Contains(not, s) {
			return s
		}
	}
	return nil
}

// pids returns the process IDs of kelp on all servers, by node name.
func (c *haCluster) pids(t *testing.T) map[string]string {
	t.Helper()
	pids := map[string]string{}
	for name, s := range c.servers {
		pids[name] = s.PID(t)
	}
	return pids
}

// restartCounts returns the number of restarts of each container in kube-system. Pods of other
// namespaces belong to previous subtests.
func (c *haCluster) restartCounts(t *testing.T) map[string]int32 {
	t.Helper()
	client := c.leader(t).Client(t)
	var pods *corev1.PodList
	hosts.Eventually(t, scenario.Soon, "list pods", func(ctx context.Context) (err error) {
		pods, err = client.CoreV1().Pods("kube-system").List(ctx, metav1.ListOptions{})
		return err
	})
	counts := map[string]int32{}
	for _, p := range pods.Items {
		if p.DeletionTimestamp != nil {
			continue
		}
		for _, s := range p.Status.ContainerStatuses {
			counts[p.Name+"/"+s.Name] = s.RestartCount
		}
	}
	return counts
}

func (c *haCluster) leaderIsKilled(t *testing.T) {
	leader := c.leader(t)
	c.ledger.AwaitWrites(t, scenario.Soon)
	c.ledger.LongestPause()
	if err := leader.Kill9(t.Context(), "kelp"); err != nil {
		t.Fatal(err)
	}
	c.ledger.AwaitWrites(t, 3*scenario.Soon)
	t.Logf("with %s killed, writes paused for %s", leader.Name, c.ledger.LongestPause().Round(10*time.Millisecond))
	checkAPIThroughLoadBalancer(t, c.otherServer(leader), c.lb)
	leader.MustShell(t, "systemctl reset-failed kelp")
	leader.MustStartKelp(t)
	leader.AwaitVoters(t, 2*scenario.Soon, 3, 0)
}

func (c *haCluster) serverIsCutOff(t *testing.T) {
	before, leader := c.pids(t), c.leader(t)
	for _, s := range []*scenario.Server{leader, c.otherServer(leader)} {
		c.ledger.LongestPause()
		if err := scenario.Env.Lab.Disconnect(t.Context(), s.Host); err != nil {
			t.Fatal(err)
		}
		c.ledger.AwaitWrites(t, 3*scenario.Soon)
		t.Logf("with %s disconnected, writes paused for %s", s.Name, c.ledger.LongestPause().Round(10*time.Millisecond))
		r, err := s.Exec(t.Context(), "", hosts.KelpPath, "kubectl", "--request-timeout=3s", "create", "configmap", "alone-"+s.Name)
		if err != nil || r.Code == 0 {
			t.Errorf("%s accepted a write while it was disconnected: %v, %s", s.Name, err, r.Stdout)
		}
		if err := scenario.Env.Lab.Reconnect(t.Context(), s.Host); err != nil {
			t.Fatal(err)
		}
		s.AwaitVoters(t, 3*scenario.Soon, 3, 0)
	}
	// The log entry of the disconnected leader is overwritten. A follower may have forwarded the
	// write after the network was restored, so only the leader is checked.
	if leader.HasConfigMap(t, "alone-"+leader.Name) {
		t.Error("a write that failed on the disconnected leader was stored later")
	}
	if diff := cmp.Diff(before, c.pids(t)); diff != "" {
		t.Errorf("kelp restarted (-before +after): %s", diff)
	}
}

// serverIsCutOffOneWay drops all packets that the etcd leader sends, and then all that it receives.
func (c *haCluster) serverIsCutOffOneWay(t *testing.T) {
	before := c.pids(t)
	for _, way := range []struct{ hook, match string }{{"output", "oifname"}, {"input", "iifname"}} {
		leader := c.leader(t)
		c.ledger.LongestPause()
		leader.MustShell(t, fmt.Sprintf("nft 'add table inet oneway; add chain inet oneway cut { type filter hook %s priority -300; }; add rule inet oneway cut %s host0 drop'", way.hook, way.match))
		c.ledger.AwaitWrites(t, 3*scenario.Soon)
		t.Logf("without the %s of %s, writes paused for %s", way.hook, leader.Name, c.ledger.LongestPause().Round(10*time.Millisecond))
		leader.MustShell(t, "nft delete table inet oneway")
		leader.AwaitVoters(t, 3*scenario.Soon, 3, 0)
	}
	if diff := cmp.Diff(before, c.pids(t)); diff != "" {
		t.Errorf("kelp restarted (-before +after): %s", diff)
	}
}

// tokenIsRotated rotates both default tokens on one server. The files of all servers are updated.
func (c *haCluster) tokenIsRotated(t *testing.T) {
	files := map[string]string{"server": scenario.DataDir + "/server/token", "agent": scenario.AgentTokenFile}
	for role, file := range files {
		old := c.servers["one"].MustShell(t, "cat "+file)
		c.servers["two"].MustShell(t, hosts.KelpPath+" token rotate --role="+role)
		rotated := c.servers["two"].MustShell(t, "cat "+file)
		if rotated == old {
			t.Fatalf("the rotation did not change the token for %ss", role)
		}
		for name, s := range c.servers {
			hosts.Eventually(t, scenario.Soon, name+" has the rotated token for "+role+"s", func(context.Context) error {
				if s.MustShell(t, "cat "+file) != rotated {
					return errors.New("it has another token")
				}
				return nil
			})
		}
	}
}

// majorityIsUnreachable disconnects one server and pauses the one that holds the leader lease.
func (c *haCluster) majorityIsUnreachable(t *testing.T) {
	before, restarts := c.pids(t), c.restartCounts(t)
	holder := c.leaseHolder(t, c.servers["two"])
	cutOff := c.otherServer(holder)
	c.ledger.AwaitWrites(t, scenario.Soon)
	if err := scenario.Env.Lab.Disconnect(t.Context(), cutOff.Host); err != nil {
		t.Fatal(err)
	}
	resume := holder.PauseKelp(t)
	started := time.Now()
	cutOff.AwaitDiagnosis(t, scenario.Stall, "problem", "datastore: the datastore does not respond", "2 of 3 servers do not respond", "permanently lost")
	scenario.WaitUntilElapsed(t, started, scenario.Stall)
	resume()
	if err := scenario.Env.Lab.Reconnect(t.Context(), cutOff.Host); err != nil {
		t.Fatal(err)
	}
	healed := time.Now()
	c.ledger.AwaitWrites(t, 4*scenario.Soon)
	t.Logf("writes succeeded %s after the servers were connected again", time.Since(healed).Round(10*time.Millisecond))
	cutOff.AwaitVoters(t, 3*scenario.Soon, 3, 0)
	if diff := cmp.Diff(before, c.pids(t)); diff != "" {
		t.Errorf("kelp restarted (-before +after): %s", diff)
	}
	if diff := cmp.Diff(restarts, c.restartCounts(t)); diff != "" {
		t.Errorf("pods were restarted (-before +after): %s", diff)
	}
	// Controllers and scheduler run again.
	namespace := cutOff.Namespace(t, "after-the-stall")
	cutOff.Apply(t, fmt.Sprintf(scenario.PinnedPod, "ha-agent", namespace))
	cutOff.AwaitPod(t, namespace, "host=ha-agent", scenario.PodUp)
	c.ledger.CheckWrites(t, cutOff.Client(t))
}

// nodesAreDeleted deletes all Nodes while kelp runs on them, as an administrator could.
func (c *haCluster) nodesAreDeleted(t *testing.T) {
	two, running := c.servers["two"], append(slices.Collect(maps.Values(c.servers)), c.agent)
	before, restarts, ids := c.pids(t), c.restartCounts(t), map[string]string{}
	before["agent"] = c.agent.PID(t)
	for _, s := range running {
		ids[nodeName(s)] = string(two.AwaitNode(t, nodeName(s), scenario.Joined).UID)
	}
	two.MustKubectl(t, "delete", "nodes", "--all", "--timeout=60s")
	for _, s := range running {
		if node := two.AwaitNode(t, nodeName(s), scenario.Ready); string(node.UID) == ids[node.Name] {
			t.Errorf("node %s was not deleted", node.Name)
		}
	}
	for name := range c.servers {
		hosts.Eventually(t, scenario.Soon, "node "+name+" has the control plane label", func(ctx context.Context) error {
			out, err := two.Kubectl(ctx, "get", "nodes", "-l", "node-role.kubernetes.io/control-plane", "-o", "name")
			if err == nil && !strings.Contains(out, "node/"+name) {
				err = errors.New(out)
			}
			return err
		})
	}
	two.AwaitVoters(t, scenario.Soon, 3, 0)
	after := c.pids(t)
	after["agent"] = c.agent.PID(t)
	if diff := cmp.Diff(before, after); diff != "" {
		t.Errorf("kelp restarted (-before +after): %s", diff)
	}
	if diff := cmp.Diff(restarts, c.restartCounts(t)); diff != "" {
		t.Errorf("pods were restarted or replaced (-before +after): %s", diff)
	}
	scenario.CheckConnectivity(t, two, two.Namespace(t, "registered-again"), two, c.agent)
}

// dataIsDamaged damages the write-ahead log of the first server, as an unreliable disk would.
func (c *haCluster) dataIsDamaged(t *testing.T) {
	one, two := c.servers["one"], c.servers["two"]
	if err := one.Kill9(t.Context(), "kelp"); err != nil {
		t.Fatal(err)
	}
	one.MustShell(t, "systemctl stop kelp")
	one.MustShell(t, "set -e; cd "+scenario.DataDir+"/server/db/etcd/member/wal; last=$(ls *.wal | tail -n 1); head -c 4096 /dev/urandom | dd of=$last bs=1 seek=2048 conv=notrunc status=none")
	one.MustShell(t, "systemctl start --no-block kelp")
	one.AwaitLog(t, scenario.Soon, "move this directory away")
	one.AwaitDiagnosis(t, scenario.Soon, "problem", "kelp: kelp is not running", "systemctl stop kelp; mv "+scenario.DataDir+"/server/db/etcd")
	one.RunCommands(t, "recover.md", "damaged", nil)
	two.AwaitVoters(t, 3*scenario.Soon, 3, 0)
	one.AwaitNode(t, "one", scenario.Ready)
	c.ledger.CheckWrites(t, one.Client(t))
}

// firstIsReplaced removes the first server permanently. An agent that is configured with only this
// server restarts without it, and a new machine joins with its name.
func (c *haCluster) firstIsReplaced(t *testing.T) {
	two := c.servers["two"]
	if err := c.servers["one"].Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	delete(c.servers, "one")
	c.ledger.Stop()
	if r, err := two.Exec(t.Context(), "", hosts.KelpPath, "status"); err != nil || !strings.Contains(r.Stdout, " of ") || strings.Contains(r.Stdout, "all ready") {
		t.Errorf("with a server down, kelp status says %s%s, %v", r.Stdout, r.Stderr, err)
	}
	if out := two.MustShell(t, "{ kelp status; kelp doctor; kelp etcd members; } 2>&1 || true"); strings.Contains(out, "addrConn.createTransport") {
		t.Errorf("with a server down, commands print warnings of gRPC:\n%s", out)
	}
	two.AwaitDiagnosis(t, scenario.Soon, "problem", "datastore: etcd member one: ", "on one: kelp doctor")
	c.agent.MustStopKelp(t)
	c.agent.MustStartKelp(t)
	two.AwaitNode(t, "ha-agent", scenario.Joined)
	c.ledger.CheckWrites(t, two.Client(t))
	// After a change of the leader, the grace period of all nodes starts again.
	two.AwaitDiagnosis(t, 2*scenario.Ready, "problem", "nodes: node one is not ready: no heartbeat from its kubelet", "the machine is down, or the network", "on one: kelp doctor")

	two.AwaitDNSOnTwoNodes(t, 2*scenario.Ready, "one")
	two.AwaitName(t, scenario.Soon, "kubernetes.default.svc.cluster.local", "")
	two.MustKubectl(t, "delete", "node", "one", "--timeout=60s")
	two.AwaitVoters(t, 3*scenario.Soon, 2, 0)
	again := scenario.OwnHost(c.t, scenario.SpecNamed("first"), "server", scenario.ServerConfig(two, two.ServerToken(t))+c.tlsSANs+"node: {name: one}\n")
	again.MustStartKelp(t)
	c.servers["one"] = again
	again.AwaitVoters(t, 3*scenario.Soon, 3, 0)
	c.ledger.CheckWrites(t, again.Client(t))
}

func (c *haCluster) removedServerStaysOut(t *testing.T) {
	three, two := c.servers["three"], c.servers["two"]
	if out := three.MustShell(t, hosts.KelpPath+" server leave"); !strings.Contains(out, "three has left") {
		t.Errorf("kelp server leave printed %q", out)
	}
	three.AwaitLog(t, 3*scenario.Soon, "was removed from its cluster")
	two.AwaitVoters(t, 3*scenario.Soon, 2, 0)
	hosts.Eventually(t, scenario.Soon, "kelp has exited on the removed server", func(ctx context.Context) error {
		r, err := three.Exec(ctx, "", "systemctl", "is-active", "kelp")
		if err == nil && strings.TrimSpace(r.Stdout) != "failed" {
			return errors.New(r.Stdout)
		}
		return err
	})
	r, err := three.Exec(t.Context(), "", hosts.KelpPath, "server")
	if err != nil || r.Code == 0 || !strings.Contains(r.Stderr, "was removed from its cluster") {
		t.Fatalf("kelp server on the removed server: exit status %d, %v: %s", r.Code, err, r.Stderr)
	}
	// To join again, the server needs an empty data directory. If it held the leader lease, that
	// must expire before another server deletes the Node.
	hosts.Eventually(t, 3*scenario.Soon, "the Node of the removed server is deleted", func(ctx context.Context) error {
		out, err := two.Kubectl(ctx, "get", "node", "three", "--ignore-not-found", "-o", "name")
		if err == nil && out != "" {
			err = errors.New("it still exists")
		}
		return err
	})
	three.MustWriteFile(t, "/usr/local/bin/kelp-killall.sh", scenario.Packaged(t, "kelp-killall.sh"))
	three.MustShell(t, "systemctl reset-failed kelp; sh /usr/local/bin/kelp-killall.sh; mv "+scenario.DataDir+"/server "+scenario.DataDir+"/server.old; mv "+scenario.DataDir+"/agent "+scenario.DataDir+"/agent.old")
	three.MustWriteFile(t, "/etc/kelp/config.yaml", scenario.ServerConfig(two, two.ServerToken(t))+c.tlsSANs)
	three.MustStartKelp(t)
	three.AwaitVoters(t, 3*scenario.Soon, 3, 0)
}

// allRestart stops and starts all machines, a server and the agent with new addresses.
func (c *haCluster) allRestart(t *testing.T) {
	two := c.servers["two"]
	all := append(slices.Collect(maps.Values(c.servers)), c.agent)
	for _, s := range all {
		s.MustStopKelp(t)
	}
	moved := map[*scenario.Server]string{two: "10.88.0.202", c.agent: "10.88.0.203"}
	for s, address := range moved {
		s.MustShell(t, fmt.Sprintf("ip addr del %s/24 dev host0; ip addr add %s/24 dev host0; ip route replace default via %s", s.Address, address, hosts.Gateway))
		s.Address = address
	}
	for _, s := range all {
		s.MustShell(t, "systemctl start --no-block kelp")
	}
	for _, s := range all {
		two.AwaitNode(t, nodeName(s), scenario.Ready)
	}
	two.AwaitVoters(t, 3*scenario.Soon, 3, 0)
	hosts.Eventually(t, 3*scenario.Soon, "Nodes and etcd members have the new addresses", func(ctx context.Context) error {
		for s, address := range moved {
			node, err := two.Client(t).CoreV1().Nodes().Get(ctx, nodeName(s), metav1.GetOptions{})
			if err != nil {
				return err
			}
			if got := node.Status.Addresses[0].Address; got != address {
				return fmt.Errorf("node %s has the address %s", node.Name, got)
			}
		}
		members, err := two.Run(ctx, hosts.KelpPath, "etcd", "members")
		if err == nil && !strings.Contains(members, "https://"+two.Address+":2379") {
			err = errors.New(members)
		}
		return err
	})
	scenario.CheckConnectivity(t, two, two.Namespace(t, "moved"), two, c.agent)
	for _, s := range c.servers {
		scenario.CheckNoKeyInFiles(t, s, scenario.DataDir+"/server/db/etcd")
	}
	c.ledger.CheckWrites(t, two.Client(t))
}

// nodeName returns the name of a host's Node. The host that replaced server one has another name.
func nodeName(s *scenario.Server) string {
	if s.Name == "first" {
		return "one"
	}
	return s.Name
}
