//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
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
      containers: [{name: c, image: ` + scenario.WebImage + `, imagePullPolicy: Never}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: keep-one, namespace: default}
spec: {minAvailable: 1, selector: {matchLabels: {app: protected}}}
`

// Nodes reboot and restart one at a time, servers first. kelp asks the systemd of its own test host
// for a reboot, which ends only the namespaces of that host.
func TestRebootNodes(t *testing.T) {
	scenario.NeedThreeServers(t)
	one := scenario.OwnServer(t, scenario.SpecNamed("boot-one"), "")
	one.MustStartKelp(t)
	one.Apply(t, protected)
	pod := one.AwaitPod(t, "default", "app=protected", scenario.PodUp).Name
	t.Run("only node", func(t *testing.T) { rebootOnlyNode(t, one, pod) })

	joins := scenario.ServerConfig(one, one.ServerToken(t))
	two, three := scenario.OwnServer(t, scenario.SpecNamed("boot-two"), joins), scenario.OwnServer(t, scenario.SpecNamed("boot-three"), joins)
	agent := scenario.OwnHost(t, scenario.SpecNamed("boot-agent"), "agent", scenario.AgentConfig(one, one.AgentToken(t)))
	for _, s := range []*scenario.Server{two, three, agent} {
		s.MustShell(t, "systemctl enable -q kelp")
		s.MustStartKelp(t)
	}
	one.AwaitVoters(t, 3*scenario.Soon, 3, 0)
	for _, s := range []*scenario.Server{one, two, three, agent} {
		one.AwaitNode(t, s.Name, scenario.Joined)
	}
	t.Run("blocked drain", func(t *testing.T) { rebootWithBlockedDrain(t, two, one, pod) })
	t.Run("reboot", func(t *testing.T) { rebootIfRequired(t, []*scenario.Server{one, two, three}, agent) })
	t.Run("restart", func(t *testing.T) { restartIfRequired(t, one, two, agent) })
}

// awaitInStatus waits until kelp status contains the texts, with single spaces between words.
func awaitInStatus(t *testing.T, s *scenario.Server, texts ...string) {
	t.Helper()
	hosts.Eventually(t, 2*scenario.Ready, fmt.Sprintf("kelp status shows %q", texts), func(ctx context.Context) error {
		r, err := s.Exec(ctx, "", hosts.KelpPath, "status")
		words := strings.Join(strings.Fields(r.Stdout), " ")
		if err == nil && slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(words, text) }) {
			err = fmt.Errorf("it shows:\n%s%s", r.Stdout, r.Stderr)
		}
		return err
	})
}

// checkNodeCommandFails runs kelp node, which must exit with status 1 and print the texts.
func checkNodeCommandFails(t *testing.T, s *scenario.Server, args string, texts ...string) {
	t.Helper()
	out, code := s.Kelp(t, strings.Fields("node "+args)...)
	if code != 1 || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(out, text) }) {
		t.Errorf("kelp node %s: exit status %d, want 1 and %q:\n%s", args, code, texts, out)
	}
}

// rebootOnlyNode reboots the machine that has the command, the datastore and the controller.
func rebootOnlyNode(t *testing.T, s *scenario.Server, pod string) {
	s.MustShell(t, "systemctl disable -q kelp")
	checkNodeCommandFails(t, s, "reboot --all", "kelp would not start after a reboot: run systemctl enable kelp.service")
	s.MustShell(t, "systemctl enable -q kelp")
	boots := s.Boots()
	// A process of the test that is on the host during its shutdown would block that: nsenter stays stopped.
	s.MustShell(t, "systemd-run -q kelp node reboot --all")
	if err := s.AwaitBoot(t.Context(), boots); err != nil {
		t.Fatal(err)
	}
	s.AwaitOutputWithin(t, 2*scenario.Ready, "kelp kubectl get upgrades -o 'jsonpath={.items[*].status.phase}'", "Done")
	s.AwaitUncordoned(t)
	s.AwaitPodNamed(t, "default", pod, scenario.PodUp)
	if got := s.Boots() - boots; got != 1 {
		t.Errorf("the host has rebooted %d times", got)
	}
}

func rebootWithBlockedDrain(t *testing.T, s, target *scenario.Server, pod string) {
	defer s.MustKubectl(t, "delete", "poddisruptionbudget", "keep-one")
	boots := target.Boots()
	s.AwaitOutputWithin(t, scenario.Ready, "kelp kubectl get pdb keep-one -o 'jsonpath={.status.currentHealthy}'", "1")
	checkNodeCommandFails(t, s, "reboot --drain-timeout=1s "+target.Name, "reboot failed: "+target.Name+": drain node", "default/"+pod, "keep-one")
	s.AwaitUncordoned(t)

	s.MustShell(t, "kelp node reboot --no-wait "+target.Name)
	awaitInStatus(t, s, "draining "+target.Name+": waiting for pod default/"+pod, "ready, cordoned")
	checkNodeCommandFails(t, s, "restart --all", "a reboot of nodes is in progress")
	if r, _ := s.Upgrade(t, "--cluster", "/etc/hostname"); r.Code == 0 || !strings.Contains(r.Stderr, "a reboot of nodes is in progress") {
		t.Errorf("kelp upgrade --cluster during a reboot: %+v", r)
	}
	s.MustKubectl(t, "delete", "upgrades", "--all")
	s.AwaitUncordoned(t)
	if target.Boots() != boots {
		t.Error("the host has rebooted without a drain")
	}
}

// rebootIfRequired reboots the leader, another server, and an agent that the user has cordoned.
func rebootIfRequired(t *testing.T, servers []*scenario.Server, agent *scenario.Server) {
	holder := servers[0].MustKubectl(t, "get", "lease", "kelp", "-n", "kube-system", "-o", "jsonpath={.spec.holderIdentity}")
	at := slices.IndexFunc(servers, func(s *scenario.Server) bool { return strings.HasPrefix(holder, s.Name) })
	if at < 0 {
		t.Fatalf("the leader is %q", holder)
	}
	leader, other, stays := servers[at], servers[(at+1)%3], servers[(at+2)%3]
	checkNodeCommandFails(t, agent, "reboot --all", "run kelp node reboot on a server")
	stays.MustKubectl(t, "cordon", agent.Name)
	boots := map[*scenario.Server]int{stays: stays.Boots()}
	for _, s := range []*scenario.Server{leader, other, agent} {
		boots[s] = s.Boots() + 1
		s.MustShell(t, "touch /run/reboot-required")
	}
	out := stays.RunBlock(t, "updates.md", "reboot", nil)
	t.Log(out)
	if !strings.Contains(out, stays.Name+": skipped") || !strings.HasSuffix(out, "rebooted 3 of 4 nodes") {
		t.Error("want one server skipped, and the other nodes rebooted")
	}
	for s, want := range boots {
		if err := s.AwaitBoot(t.Context(), want-1); err != nil || s.Boots() != want {
			t.Fatalf("%s has booted %d times, want %d: %v", s.Name, s.Boots(), want, err)
		}
	}
	var r scenario.Rollout
	if err := json.Unmarshal([]byte(stays.MustKubectl(t, "get", stays.MustKubectl(t, "get", "upgrades", "-o", "name"), "-o", "json")), &r); err != nil {
		t.Fatal(err)
	}
	nodes := slices.DeleteFunc(r.Status.Nodes, func(n scenario.UpgradedNode) bool { return n.State != "Done" })
	slices.SortFunc(nodes, func(a, b scenario.UpgradedNode) int { return a.Started.Compare(b.Started) })
	if len(nodes) != 3 || nodes[2].Name != agent.Name || nodes[1].Started.Before(nodes[0].Ended) || nodes[2].Started.Before(nodes[1].Ended) {
		t.Errorf("want one node at a time, and the agent last: %+v", nodes)
	}
	if got := stays.MustKubectl(t, "get", "nodes", "--field-selector=spec.unschedulable=true", "-o", "name"); got != "node/"+agent.Name {
		t.Errorf("cordoned are %q, want only the agent", got)
	}
}

func restartIfRequired(t *testing.T, s, unchanged, agent *scenario.Server) {
	before := map[*scenario.Server]string{s: s.PID(t), unchanged: unchanged.PID(t), agent: agent.PID(t)}
	boots := s.Boots() + agent.Boots()
	agent.MustShell(t, "touch /run/reboot-required")
	for _, changed := range []*scenario.Server{s, agent} {
		changed.MustShell(t, "echo 'debug: true' >>"+scenario.ConfigFile)
	}
	awaitInStatus(t, unchanged, "restart required "+s.Name+", "+agent.Name+":", "reboot required "+agent.Name+":")
	if out := s.RunBlock(t, "updates.md", "restart", nil); !strings.HasSuffix(out, "restarted 2 of 4 nodes") {
		t.Errorf("want two nodes restarted:\n%s", out)
	}
	for h, pid := range before {
		if same := h.PID(t) == pid; same != (h == unchanged) {
			t.Errorf("kelp on %s has the same process as before: %t", h.Name, same)
		}
	}
	if out, _ := unchanged.Kelp(t, "status"); strings.Contains(out, "restart required") || s.Boots()+agent.Boots() != boots {
		t.Errorf("a host has rebooted, or still needs a restart:\n%s", out)
	}
}
