//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/node/images/imageref"
	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// A cluster is upgraded one node at a time, servers first. If one fails, the others are not
// upgraded. Pods keep running.
func TestUpgradeCluster(t *testing.T) {
	scenario.NeedHosts(t, 2)
	s := scenario.BootUpgradable(t, "up-server", "server", "")
	agent := scenario.BootUpgradable(t, "up-agent", "agent", scenario.AgentConfig(s.Server, s.AgentToken(t)))
	s.AwaitNode(t, agent.Name, scenario.Joined)
	all := []scenario.Upgradable{s, agent}
	pods := map[string]string{}
	for _, u := range all {
		s.Apply(t, fmt.Sprintf(scenario.PinnedPod, u.Name, "default"))
	}
	for _, u := range all {
		pods[u.Name] = scenario.PodIdentity(s.AwaitPodNamed(t, "default", "on-"+u.Name, scenario.PodUp))
	}
	now := s.Version(t)
	run := func(want int, args ...string) (r scenario.Rollout, progress string) {
		t.Helper()
		out, took := s.Upgrade(t, append([]string{"--cluster", "-o", "json"}, args...)...)
		t.Logf("kelp upgrade --cluster %s: %s\n%s", strings.Join(args, " "), took.Round(time.Millisecond), out.Stderr)
		if err := json.Unmarshal([]byte(out.Stdout), &r); err != nil || out.Code != want {
			t.Fatalf("kelp upgrade --cluster %s: %+v, %v; want exit status %d", strings.Join(args, " "), out, err, want)
		}
		return r, out.Stderr
	}
	for want, args := range map[string][]string{
		"is not a Linux executable":     {"--cluster", "/etc/hostname"},
		"require --cluster":             {"--drain", "/opt/kelp/next"},
		"cannot be used with --cluster": {"--cluster", "--rollback"},
	} {
		if r, _ := s.Upgrade(t, args...); r.Code == 0 || !strings.Contains(r.Stderr, want) {
			t.Errorf("kelp upgrade %s: %+v, want the error %q", strings.Join(args, " "), r, want)
		}
	}
	if r, _ := agent.Upgrade(t, "--cluster", "/opt/kelp/next"); r.Code == 0 || !strings.Contains(r.Stderr, "this is an agent") {
		t.Errorf("kelp upgrade --cluster on an agent: %+v, want an error", r)
	}

	// Pods without a controller are not evicted, because they would not be re-created.
	if r, _ := run(1, "--drain", "/opt/kelp/next"); !strings.HasPrefix(r.Status.Message, "up-server: drain node up-server: ") || !strings.Contains(r.Status.Message, "on-up-server") {
		t.Errorf("upgrade with a drain that must fail: %+v", r)
	}
	s.AwaitUncordoned(t)
	if got := s.Version(t); got != now {
		t.Errorf("kelp %s is running after the failed drain, want %s", got, now)
	}
	s.BuildFakeKelp(t, "v1.37.95", "v1.37.95")
	url, sum := scenario.ServeProgram(t, filepath.Join(s.Programs, "v1.37.95"))
	r, progress := run(1, "--sha256="+sum, url)
	if got := r.Spec.Checksums[runtime.GOARCH]; got != sum {
		t.Errorf("the Upgrade has the checksum %q, want %s", got, sum)
	}
	if r.Status.Phase != "Failed" || !strings.Contains(progress, "up-server: not ready after 3 starts") {
		t.Errorf("upgrade to a version that exits: %+v: %s", r, progress)
	}
	s.AwaitDiagnosis(t, scenario.Soon, "warning", "kelp: systemd restarted kelp", "journalctl -u kelp -n 50")
	for _, n := range r.Status.Nodes {
		if n.Name == agent.Name && n.State != "" {
			t.Errorf("the upgrade of the agent started although that of the server failed: %+v", n)
		}
	}
	hosts.Eventually(t, scenario.Ready, "kelp status and an event report the failed upgrade", func(ctx context.Context) error {
		out, err := s.Shell(ctx, "kelp status; kelp kubectl get events -A --field-selector=reason=UpgradeFailed -o name")
		if err == nil && (!strings.Contains(out, " to v1.37.95: failed") || !strings.Contains(out, "event/"+r.Metadata.Name)) {
			err = errors.New(out)
		}
		return err
	})

	r, progress = run(0, "--cordon", "/opt/kelp/next")
	_, afterServer, upgraded := strings.Cut(progress, "up-server: kelp "+scenario.NextVersion)
	if r.Status.Phase != "Done" || len(r.Status.Nodes) != 2 || !upgraded || !strings.Contains(afterServer, "up-agent: kelp "+scenario.NextVersion) {
		t.Fatalf("want the server upgraded before the agent, got %+v: %s", r, progress)
	}
	if first, second := r.Status.Nodes[0], r.Status.Nodes[1]; first.Name != s.Name || second.Started.Before(first.Ended) {
		t.Errorf("the upgrade of %s started at %s, before that of %s ended at %s", second.Name, second.Started, first.Name, first.Ended)
	}
	for _, u := range all {
		if got := u.Version(t); got != scenario.NextVersion {
			t.Errorf("%s runs kelp %s, want %s", u.Name, got, scenario.NextVersion)
		}
		if got := scenario.PodIdentity(s.AwaitPodNamed(t, "default", "on-"+u.Name, scenario.Soon)); got != pods[u.Name] {
			t.Errorf("the pod on %s was restarted: it was %s and is %s", u.Name, pods[u.Name], got)
		}
	}
	s.AwaitUncordoned(t)
	if out := s.MustShell(t, "curl -sk -o /dev/null -w '%{http_code}' "+r.Spec.URL); out != "401" {
		t.Errorf("an anonymous download of the program returned status %s, want 401", out)
	}
	t.Run("Upgrade object", func(t *testing.T) { declaredUpgrade(t, s, agent, now) })
}

// declared is an Upgrade that a user creates without kelp upgrade.
const declared = `
apiVersion: kelp.io/v1
kind: Upgrade
metadata: {name: declared}
spec: {version: %s, url: %s, checksums: {%s: %s}, paused: true, drain: true}
`

// movable is a Deployment whose pods a drain can evict. They run on different nodes if possible.
const movable = `
apiVersion: apps/v1
kind: Deployment
metadata: {name: movable, namespace: default}
spec:
  replicas: 2
  selector: {matchLabels: {app: movable}}
  template:
    metadata: {labels: {app: movable}}
    spec:
      terminationGracePeriodSeconds: 1
      topologySpreadConstraints: [{maxSkew: 1, topologyKey: kubernetes.io/hostname, whenUnsatisfiable: ScheduleAnyway, labelSelector: {matchLabels: {app: movable}}}]
      containers: [{name: c, image: ` + scenario.WebImage + `, imagePullPolicy: Never}]
      initContainers: [{name: slow, image: ` + imageref.BusyBox + `, imagePullPolicy: Never, command: [sleep, "3"]}]
`

// declaredUpgrade upgrades the cluster with an Upgrade object, which is paused at first. Each node
// is drained and downloads the program.
func declaredUpgrade(t *testing.T, s, agent scenario.Upgradable, version string) {
	await := func(limit time.Duration, want string) {
		t.Helper()
		hosts.Eventually(t, limit, "the upgrade is "+want, func(ctx context.Context) error {
			out, err := s.Kubectl(ctx, "get", "upgrade", "declared", "-o", "jsonpath={.status.phase} {.status.message} {.status.nodes}")
			if err == nil && !strings.HasPrefix(out, want+" ") {
				err = errors.New(out)
			}
			return err
		})
	}
	if r, err := s.Exec(t.Context(), fmt.Sprintf(declared, "v1", "file:///root/kelp", runtime.GOARCH, strings.Repeat("0", 64)), "kelp", "kubectl", "apply", "-f", "-"); err != nil || r.Code == 0 || !strings.Contains(r.Stderr, "spec.url") {
		t.Errorf("create an Upgrade with a file URL: %+v, %v; want an error", r, err)
	}
	s.MustKubectl(t, "delete", "pod", "on-"+s.Name, "on-"+agent.Name) // they would block the drain
	s.Apply(t, movable)
	s.AwaitDeployments(t, "default", 1, scenario.PodUp)
	evicted := strings.Fields(s.MustKubectl(t, "get", "pods", "--selector=app=movable", "-o", "jsonpath={.items[*].metadata.name}"))
	url, sum := scenario.ServeProgram(t, scenario.Env.Binary)
	s.Apply(t, fmt.Sprintf(declared, version, url, runtime.GOARCH, sum))
	await(scenario.Soon, "Paused")
	if r, _ := s.Upgrade(t, "--cluster", "/opt/kelp/next"); r.Code == 0 || !strings.Contains(r.Stderr, "upgrade declared to kelp "+version+" is in progress") {
		t.Errorf("start a second upgrade: %+v, want an error", r)
	}
	s.MustKubectl(t, "patch", "upgrade", "declared", "--type=merge", `--patch={"spec": {"paused": false}}`)
	await(2*scenario.Ready, "Done")
	for _, u := range []scenario.Upgradable{s, agent} {
		if got := u.Version(t); got != version {
			t.Errorf("%s runs kelp %s, want %s", u.Name, got, version)
		}
	}
	s.AwaitDeployments(t, "default", 1, scenario.PodUp)
	if out := s.MustKubectl(t, append([]string{"get", "pods", "--ignore-not-found", "-o", "name"}, evicted...)...); len(evicted) != 2 || out != "" {
		t.Errorf("of the pods %v, these were not evicted: %s", evicted, out)
	}
	// The first drain moved both replicas to the agent, and the second one moved them back.
	const createdAndReady = `jsonpath={range .items[*]}{.metadata.creationTimestamp} {.status.conditions[?(@.type=="Ready")].lastTransitionTime} {end}`
	times := strings.Fields(s.MustKubectl(t, "get", "pods", "--selector=app=movable", "--sort-by=.metadata.creationTimestamp", "-o", createdAndReady))
	if len(times) != 4 || times[2] < times[1] {
		t.Errorf("the second replica was replaced before the first was ready: created and ready at %v", times)
	}
	s.AwaitUncordoned(t)
}
