//go:build e2e

package tests

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/hosts"
)

// serverConfig returns the configuration of a server that joins others.
func serverConfig(s *server, token string) string {
	return fmt.Sprintf("server: https://%s:6443\ntoken: %s\n", s.Address, token)
}

// serverToken returns the token for servers that the first server creates at its first start.
func (s *server) serverToken(t *testing.T) string {
	return s.run(t, "cat "+dataDir+"/server/token")
}

// etcdMember is an element of the output of kelp etcd members -o json.
type etcdMember struct {
	Name                       string
	Learner, Leader, Reachable bool
	Behind                     int
	Problem                    string
}

func (s *server) etcdMembers(ctx context.Context) (list []etcdMember, err error) {
	out, err := s.Run(ctx, hosts.KelpPath, "etcd", "members", "-o", "json")
	if err == nil {
		err = json.Unmarshal([]byte(out), &list)
	}
	return list, err
}

// awaitVoters waits until etcd has this many voters and learners, and all are reachable.
func (s *server) awaitVoters(t *testing.T, limit time.Duration, voters, learners int) {
	t.Helper()
	hosts.Eventually(t, limit, fmt.Sprintf("%d voters and %d learners", voters, learners), func(ctx context.Context) error {
		list, err := s.etcdMembers(ctx)
		if err != nil {
			return err
		}
		v, l := 0, 0
		for _, m := range list {
			switch {
			case !m.Reachable:
				return fmt.Errorf("%s: %s", m.Name, m.Problem)
			case m.Learner:
				l++
			default:
				v++
			}
		}
		if v != voters || l != learners {
			return fmt.Errorf("etcd has %d voters and %d learners", v, l)
		}
		return nil
	})
}

// A server with SQLite grows to three with etcd, under constant writes. Then one or two servers
// fail in different ways.
func TestThreeServers(t *testing.T) {
	needHosts(t, 6)
	lb := bootLoadBalancer(t)
	sans := fmt.Sprintf("api: {tlsSANs: [%s]}\n", lb.Address)
	one := ownServer(t, specNamed("one"), sans)
	one.start(t)
	two := ownHost(t, specNamed("two"), "server", serverConfig(one, one.serverToken(t))+sans)
	three := ownHost(t, specNamed("three"), "server", serverConfig(one, one.serverToken(t))+sans)
	startHAProxy(t, lb, one, two, three)
	agent := ownHost(t, specNamed("ha-agent"), "agent", fmt.Sprintf("server: https://%s:6443\ntoken: %s\n", lb.Address, one.agentToken(t)))
	agent.start(t)
	one.awaitNode(t, "ha-agent", joined)
	if r, err := one.Exec(t.Context(), "", hosts.KelpPath, "server", "leave"); err != nil || r.Code == 0 || !strings.Contains(r.Stderr, "only server") {
		t.Errorf("the only server could leave: exit status %d, %v: %s", r.Code, err, r.Stderr)
	}
	l := startLedger(t, one.clientThrough(t, agent))
	l.awaitWrites(t, soon)

	l.longestPause()
	t.Logf("the second server was ready after %s", two.start(t).Round(10*time.Millisecond))
	t.Logf("writes paused for up to %s during the migration to etcd", l.longestPause().Round(10*time.Millisecond))
	one.awaitVoters(t, soon, 1, 1)
	one.awaitSnapshotObject(t, "before-move")
	t.Logf("the third server was ready after %s", three.start(t).Round(10*time.Millisecond))
	one.awaitVoters(t, 2*soon, 3, 0)
	t.Logf("writes paused for up to %s while the third server joined", l.longestPause().Round(10*time.Millisecond))
	l.awaitWrites(t, soon)
	l.checkWrites(t, one.client(t))
	for _, name := range []string{"two", "three"} {
		if role, has := one.awaitNode(t, name, joined).Labels["node-role.kubernetes.io/control-plane"]; !has || role != "" {
			t.Errorf("node %s lacks the control plane label, or it has the value %q", name, role)
		}
	}

	checkAPIThroughLoadBalancer(t, one, lb)
	c := &haCluster{t: t, servers: map[string]*server{"one": one, "two": two, "three": three}, agent: agent, lb: lb, tlsSANs: sans, ledger: l}
	hosts.Eventually(t, soon, "kelp status shows the whole cluster", func(ctx context.Context) error {
		etcdLeader, leaseHolder := c.leader(t).Name, c.leaseHolder(t, two).Name
		out, err := three.Run(ctx, hosts.KelpPath, "status")
		for _, want := range []string{"3 servers, 1 agent, all ready", "etcd: 3 voters, leader " + etcdLeader, leaseHolder + " runs the controllers"} {
			if err == nil && !strings.Contains(out, want) {
				err = fmt.Errorf("no %q in %s", want, out)
			}
		}
		return err
	})
	for _, fault := range []struct {
		name string
		test func(*testing.T)
	}{
		{"leader with manifests restarts", c.leaderHasManifests},
		{"every server provides volumes", c.everyServerHasVolumes},
		{"every server provides metrics", c.everyServerHasMetrics},
		{"leader is killed", c.leaderIsKilled},
		{"server is disconnected", c.serverIsCutOff},
		{"server is disconnected in one direction", c.serverIsCutOffOneWay},
		{"all nodes are deleted", c.nodesAreDeleted},
		{"token is rotated", c.tokenIsRotated},
		{"key of Secrets is rotated", c.keysAreRotated},
		{"CAs are rotated", c.casAreRotated},
		{"data of one server is damaged", c.dataIsDamaged},
		{"majority is unreachable", c.majorityIsUnreachable},
		{"servers lack CPU time", c.serversLackCPUTime},
		{"first server is replaced", c.firstIsReplaced},
		{"removed server does not rejoin", c.removedServerStaysOut},
		{"all servers restart with new addresses", c.allRestart},
	} {
		if !t.Run(fault.name, fault.test) {
			return // the next tests need a healthy cluster
		}
		if testing.Short() && fault.name == "leader is killed" {
			return
		}
	}
}

// Two servers join at the same time, while the first one still has SQLite, and are killed several
// times meanwhile. In the end there are three voters, and no data is lost.
func TestServersKilledWhileJoining(t *testing.T) {
	needHosts(t, 4)
	one := ownServer(t, specNamed("k-one"), "datastore: {voterGrace: 10s}\n")
	one.start(t)
	l := startLedger(t, one.client(t))
	l.awaitWrites(t, soon)
	var joining []*server
	for _, name := range []string{"k-two", "k-three"} {
		joining = append(joining, ownHost(t, specNamed(name), "server", serverConfig(one, one.serverToken(t))))
	}
	// These are milliseconds: from the first join request to a server that is almost ready.
	for _, after := range []time.Duration{100, 700, 1800, 3000, 4500, 6000} {
		for _, s := range joining {
			s.run(t, "systemctl reset-failed kelp 2>/dev/null || true; systemctl start --no-block kelp")
		}
		waitUntilElapsed(t, time.Now(), after*time.Millisecond)
		for _, s := range joining {
			// The first signal can come before systemd has started the process.
			s.awaitOutput(t, "systemctl kill --signal=KILL kelp || true; systemctl is-active kelp || true", "failed")
		}
	}
	for _, s := range joining {
		s.run(t, "systemctl reset-failed kelp || true; systemctl start --no-block kelp")
	}
	for _, s := range joining {
		one.awaitNode(t, s.Name, ready)
	}
	one.awaitVoters(t, 3*soon, 3, 0)
	l.awaitWrites(t, soon)
	l.checkWrites(t, one.client(t))

	l.stop() // it uses the server that now fails
	t.Run("a fourth server replaces a failed one", func(t *testing.T) { checkStandbyServer(t, joining[0], one) })
	joining[0].kubectl(t, "create", "configmap", "afterwards")
	l.checkWrites(t, joining[0].client(t))
}

// checkStandbyServer adds a fourth server, which is a learner until the first server fails for
// longer than datastore.voterGrace. The fourth server has no kubelet and no Node, but keeps its
// vote when it restarts.
func checkStandbyServer(t *testing.T, one, gone *server) {
	four := ownHost(t, specNamed("k-four"), "server", serverConfig(one, one.serverToken(t))+"components: {disableAgent: true}\n")
	four.start(t)
	one.awaitVoters(t, 2*soon, 3, 1)
	if err := gone.Kill9(t.Context(), "kelp"); err != nil {
		t.Fatal(err)
	}
	one.awaitVoters(t, 6*soon, 3, 0)
	hosts.Eventually(t, soon, gone.Name+" is no etcd member", func(ctx context.Context) error {
		list, err := one.etcdMembers(ctx)
		if slices.ContainsFunc(list, func(m etcdMember) bool { return m.Name == gone.Name }) {
			err = fmt.Errorf("the members are %+v", list)
		}
		return err
	})
	four.stopKelp(t)
	four.start(t)
	one.awaitVoters(t, 3*soon, 3, 0)
	// The replaced server does not join again.
	r, err := gone.Exec(t.Context(), "", "timeout", "300", hosts.KelpPath, "server")
	if err != nil || r.Code == 0 || !strings.Contains(r.Stderr, "was removed from its cluster") {
		t.Errorf("kelp server on the replaced server: exit status %d, %v: %s", r.Code, err, r.Stderr)
	}
}
