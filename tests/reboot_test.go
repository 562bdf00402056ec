//go:build e2e

package tests

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/hosts"
)

// protected is a pod that no drain can evict.
const protected = `
apiVersion: apps/v1
kind: Deployment
metadata: {name: protected, namespace: default}
spec:
  selector: {matchLabels: {app: protected}}
  template:
    metadata: {labels: {app: protected}}
    spec:
      terminationGracePeriodSeconds: 1
      containers: [{name: c, image: ` + webImage + `, imagePullPolicy: Never}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: keep-one, namespace: default}
spec: {minAvailable: 1, selector: {matchLabels: {app: protected}}}
`

// Nodes reboot and restart one at a time, servers first. kelp asks the systemd of its own test host
// for a reboot, which ends only the namespaces of that host.
func TestRebootNodes(t *testing.T) {
	needHosts(t, 4)
	one := ownServer(t, specNamed("boot-one"), "")
	one.start(t)
	one.apply(t, protected)
	pod := one.awaitPod(t, "default", "app=protected", podUp).Name
	t.Run("only node", func(t *testing.T) { rebootOnlyNode(t, one, pod) })

	joins := serverConfig(one, one.serverToken(t))
	two, three := ownServer(t, specNamed("boot-two"), joins), ownServer(t, specNamed("boot-three"), joins)
	agent := ownHost(t, specNamed("boot-agent"), "agent", agentConfig(one, one.agentToken(t)))
	for _, s := range []*server{two, three, agent} {
		s.run(t, "systemctl enable -q kelp")
		s.start(t)
	}
	one.awaitVoters(t, 3*soon, 3, 0)
	for _, s := range []*server{one, two, three, agent} {
		one.awaitNode(t, s.Name, joined)
	}
	t.Run("blocked drain", func(t *testing.T) { rebootWithBlockedDrain(t, two, one, pod) })
	t.Run("reboot", func(t *testing.T) { rebootIfRequired(t, []*server{one, two, three}, agent) })
	t.Run("restart", func(t *testing.T) { restartIfRequired(t, one, two, agent) })
}

// awaitInStatus waits until kelp status contains the texts, with single spaces between words.
func (s *server) awaitInStatus(t *testing.T, texts ...string) {
	t.Helper()
	hosts.Eventually(t, 2*ready, fmt.Sprintf("kelp status shows %q", texts), func(ctx context.Context) error {
		r, err := s.Exec(ctx, "", hosts.KelpPath, "status")
		words := strings.Join(strings.Fields(r.Stdout), " ")
		if err == nil && slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(words, text) }) {
			err = fmt.Errorf("it shows:\n%s%s", r.Stdout, r.Stderr)
		}
		return err
	})
}

// checkNodeCommandFails runs kelp node, which must exit with status 1 and print the texts.
func (s *server) checkNodeCommandFails(t *testing.T, args string, texts ...string) {
	t.Helper()
	out, code := s.kelp(t, strings.Fields("node "+args)...)
	if code != 1 || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(out, text) }) {
		t.Errorf("kelp node %s: exit status %d, want 1 and %q:\n%s", args, code, texts, out)
	}
}

// rebootOnlyNode reboots the machine that has the command, the datastore and the controller.
func rebootOnlyNode(t *testing.T, s *server, pod string) {
	s.run(t, "systemctl disable -q kelp")
	s.checkNodeCommandFails(t, "reboot --all", "kelp would not start after a reboot: run systemctl enable kelp.service")
	s.run(t, "systemctl enable -q kelp")
	boots := s.Boots()
	// A process of the test that is on the host during its shutdown would block that: nsenter stays stopped.
	s.run(t, "systemd-run -q kelp node reboot --all")
	if err := s.AwaitBoot(t.Context(), boots); err != nil {
		t.Fatal(err)
	}
	s.awaitOutputWithin(t, 2*ready, "kelp kubectl get upgrades -o 'jsonpath={.items[*].status.phase}'", "Done")
	s.awaitUncordoned(t)
	s.awaitPodNamed(t, "default", pod, podUp)
	if got := s.Boots() - boots; got != 1 {
		t.Errorf("the host has rebooted %d times", got)
	}
}

func rebootWithBlockedDrain(t *testing.T, s, target *server, pod string) {
	defer s.kubectl(t, "delete", "poddisruptionbudget", "keep-one")
	boots := target.Boots()
	s.awaitOutputWithin(t, ready, "kelp kubectl get pdb keep-one -o 'jsonpath={.status.currentHealthy}'", "1")
	s.checkNodeCommandFails(t, "reboot --drain-timeout=1s "+target.Name, "reboot failed: "+target.Name+": drain node", "default/"+pod, "keep-one")
	s.awaitUncordoned(t)

	s.run(t, "kelp node reboot --no-wait "+target.Name)
	s.awaitInStatus(t, "draining "+target.Name+": waiting for pod default/"+pod, "ready, cordoned")
	s.checkNodeCommandFails(t, "restart --all", "a reboot of nodes is in progress")
	if r, _ := s.upgrade(t, "--cluster", "/etc/hostname"); r.Code == 0 || !strings.Contains(r.Stderr, "a reboot of nodes is in progress") {
		t.Errorf("kelp upgrade --cluster during a reboot: %+v", r)
	}
	s.kubectl(t, "delete", "upgrades", "--all")
	s.awaitUncordoned(t)
	if target.Boots() != boots {
		t.Error("the host has rebooted without a drain")
	}
}

// rebootIfRequired reboots the leader, another server, and an agent that the user has cordoned.
func rebootIfRequired(t *testing.T, servers []*server, agent *server) {
	holder := servers[0].kubectl(t, "get", "lease", "kelp", "-n", "kube-system", "-o", "jsonpath={.spec.holderIdentity}")
	at := slices.IndexFunc(servers, func(s *server) bool { return strings.HasPrefix(holder, s.Name) })
	if at < 0 {
		t.Fatalf("the leader is %q", holder)
	}
	leader, other, stays := servers[at], servers[(at+1)%3], servers[(at+2)%3]
	agent.checkNodeCommandFails(t, "reboot --all", "run kelp node reboot on a server")
	stays.kubectl(t, "cordon", agent.Name)
	boots := map[*server]int{stays: stays.Boots()}
	for _, s := range []*server{leader, other, agent} {
		boots[s] = s.Boots() + 1
		s.run(t, "touch /run/reboot-required")
	}
	out := stays.runBlock(t, "reboot.md", "reboot", nil)
	t.Log(out)
	if !strings.Contains(out, stays.Name+": skipped") || !strings.HasSuffix(out, "rebooted 3 of 4 nodes") {
		t.Error("want one server skipped, and the other nodes rebooted")
	}
	for s, want := range boots {
		if err := s.AwaitBoot(t.Context(), want-1); err != nil || s.Boots() != want {
			t.Fatalf("%s has booted %d times, want %d: %v", s.Name, s.Boots(), want, err)
		}
	}
	var r rollout
	if err := json.Unmarshal([]byte(stays.kubectl(t, "get", stays.kubectl(t, "get", "upgrades", "-o", "name"), "-o", "json")), &r); err != nil {
		t.Fatal(err)
	}
	nodes := slices.DeleteFunc(r.Status.Nodes, func(n upgradedNode) bool { return n.State != "Done" })
	slices.SortFunc(nodes, func(a, b upgradedNode) int { return a.Started.Compare(b.Started) })
	if len(nodes) != 3 || nodes[2].Name != agent.Name || nodes[1].Started.Before(nodes[0].Ended) || nodes[2].Started.Before(nodes[1].Ended) {
		t.Errorf("want one node at a time, and the agent last: %+v", nodes)
	}
	if got := stays.kubectl(t, "get", "nodes", "--field-selector=spec.unschedulable=true", "-o", "name"); got != "node/"+agent.Name {
		t.Errorf("cordoned are %q, want only the agent", got)
	}
}

func restartIfRequired(t *testing.T, s, unchanged, agent *server) {
	before := map[*server]string{s: s.pid(t), unchanged: unchanged.pid(t), agent: agent.pid(t)}
	boots := s.Boots() + agent.Boots()
	agent.run(t, "touch /run/reboot-required")
	for _, changed := range []*server{s, agent} {
		changed.run(t, "echo 'debug: true' >>"+configFile)
	}
	unchanged.awaitInStatus(t, "restart required "+s.Name+", "+agent.Name+":", "reboot required "+agent.Name+":")
	if out := s.runBlock(t, "reboot.md", "restart", nil); !strings.HasSuffix(out, "restarted 2 of 4 nodes") {
		t.Errorf("want two nodes restarted:\n%s", out)
	}
	for h, pid := range before {
		if same := h.pid(t) == pid; same != (h == unchanged) {
			t.Errorf("kelp on %s has the same process as before: %t", h.Name, same)
		}
	}
	if out, _ := unchanged.kelp(t, "status"); strings.Contains(out, "restart required") || s.Boots()+agent.Boots() != boots {
		t.Errorf("a host has rebooted, or still needs a restart:\n%s", out)
	}
}
