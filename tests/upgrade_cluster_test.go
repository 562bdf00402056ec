//go:build e2e

package tests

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

	"github.com/kelp-project/kelp/tests/hosts"
)

// rollout is the output of kelp upgrade --cluster -o json.
type rollout struct {
	Metadata struct{ Name string }
	Spec     struct {
		Version, URL string
		Checksums    map[string]string
	}
	Status struct {
		Phase, Message string
		Nodes          []upgradedNode
	}
}

type upgradedNode struct {
	Name, State, Version, Message string
	Started, Ended                time.Time
	Cordoned                      bool
}

// A cluster is upgraded one node at a time, servers first. If one fails, the others are not
// upgraded. Pods keep running.
func TestUpgradeCluster(t *testing.T) {
	needHosts(t, 2)
	s := bootUpgradable(t, "up-server", "server", "")
	agent := bootUpgradable(t, "up-agent", "agent", agentConfig(s.server, s.agentToken(t)))
	s.awaitNode(t, agent.Name, joined)
	all := []upgradable{s, agent}
	pods := map[string]string{}
	for _, u := range all {
		s.apply(t, fmt.Sprintf(pinnedPod, u.Name, "default"))
	}
	for _, u := range all {
		pods[u.Name] = podIdentity(s.awaitPodNamed(t, "default", "on-"+u.Name, podUp))
	}
	now := s.version(t)
	run := func(want int, args ...string) (r rollout, progress string) {
		t.Helper()
		out, took := s.upgrade(t, append([]string{"--cluster", "-o", "json"}, args...)...)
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
		if r, _ := s.upgrade(t, args...); r.Code == 0 || !strings.Contains(r.Stderr, want) {
			t.Errorf("kelp upgrade %s: %+v, want the error %q", strings.Join(args, " "), r, want)
		}
	}
	if r, _ := agent.upgrade(t, "--cluster", "/opt/kelp/next"); r.Code == 0 || !strings.Contains(r.Stderr, "this is an agent") {
		t.Errorf("kelp upgrade --cluster on an agent: %+v, want an error", r)
	}

	// Pods without a controller are not evicted, because they would not be re-created.
	if r, _ := run(1, "--drain", "/opt/kelp/next"); !strings.HasPrefix(r.Status.Message, "up-server: drain node up-server: ") || !strings.Contains(r.Status.Message, "on-up-server") {
		t.Errorf("upgrade with a drain that must fail: %+v", r)
	}
	s.awaitUncordoned(t)
	if got := s.version(t); got != now {
		t.Errorf("kelp %s is running after the failed drain, want %s", got, now)
	}
	s.buildFakeKelp(t, "v1.37.95", "v1.37.95")
	url, sum := serveProgram(t, filepath.Join(s.programs, "v1.37.95"))
	r, progress := run(1, "--sha256="+sum, url)
	if got := r.Spec.Checksums[runtime.GOARCH]; got != sum {
		t.Errorf("the Upgrade has the checksum %q, want %s", got, sum)
	}
	if r.Status.Phase != "Failed" || !strings.Contains(progress, "up-server: not ready after 3 starts") {
		t.Errorf("upgrade to a version that exits: %+v: %s", r, progress)
	}
	s.awaitDiagnosis(t, soon, "warning", "kelp: systemd restarted kelp", "journalctl -u kelp -n 50")
	for _, n := range r.Status.Nodes {
		if n.Name == agent.Name && n.State != "" {
			t.Errorf("the upgrade of the agent started although that of the server failed: %+v", n)
		}
	}
	hosts.Eventually(t, ready, "kelp status and an event report the failed upgrade", func(ctx context.Context) error {
		out, err := s.Shell(ctx, "kelp status; kelp kubectl get events -A --field-selector=reason=UpgradeFailed -o name")
		if err == nil && (!strings.Contains(out, " to v1.37.95: failed") || !strings.Contains(out, "event/"+r.Metadata.Name)) {
			err = errors.New(out)
		}
		return err
	})

	r, progress = run(0, "--cordon", "/opt/kelp/next")
	_, afterServer, upgraded := strings.Cut(progress, "up-server: kelp "+nextVersion)
	if r.Status.Phase != "Done" || len(r.Status.Nodes) != 2 || !upgraded || !strings.Contains(afterServer, "up-agent: kelp "+nextVersion) {
		t.Fatalf("want the server upgraded before the agent, got %+v: %s", r, progress)
	}
	if first, second := r.Status.Nodes[0], r.Status.Nodes[1]; first.Name != s.Name || second.Started.Before(first.Ended) {
		t.Errorf("the upgrade of %s started at %s, before that of %s ended at %s", second.Name, second.Started, first.Name, first.Ended)
	}
	for _, u := range all {
		if got := u.version(t); got != nextVersion {
			t.Errorf("%s runs kelp %s, want %s", u.Name, got, nextVersion)
		}
		if got := podIdentity(s.awaitPodNamed(t, "default", "on-"+u.Name, soon)); got != pods[u.Name] {
			t.Errorf("the pod on %s was restarted: it was %s and is %s", u.Name, pods[u.Name], got)
		}
	}
	s.awaitUncordoned(t)
	if out := s.run(t, "curl -sk -o /dev/null -w '%{http_code}' "+r.Spec.URL); out != "401" {
		t.Errorf("an anonymous download of the program returned status %s, want 401", out)
	}
	t.Run("Upgrade object", func(t *testing.T) { declaredUpgrade(t, s, agent, now) })
}

// awaitUncordoned waits until no node is cordoned.
func (s *server) awaitUncordoned(t *testing.T) {
	t.Helper()
	hosts.Eventually(t, soon, "no node is cordoned", func(ctx context.Context) error {
		out, err := s.Kubectl(ctx, "get", "nodes", "-o", "jsonpath={.items[*].spec.unschedulable}")
		if err == nil && strings.TrimSpace(out) != "" {
			err = errors.New("nodes are unschedulable: " + out)
		}
		return err
	})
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
      containers: [{name: c, image: ` + webImage + `, imagePullPolicy: Never}]
`

// declaredUpgrade upgrades the cluster with an Upgrade object, which is paused at first. Each node
// is drained and downloads the program.
func declaredUpgrade(t *testing.T, s, agent upgradable, version string) {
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
	s.kubectl(t, "delete", "pod", "on-"+s.Name, "on-"+agent.Name) // they would block the drain
	s.apply(t, movable)
	s.awaitDeployments(t, "default", 1, podUp)
	evicted := strings.Fields(s.kubectl(t, "get", "pods", "--selector=app=movable", "-o", "jsonpath={.items[*].metadata.name}"))
	url, sum := serveProgram(t, env.binary)
	s.apply(t, fmt.Sprintf(declared, version, url, runtime.GOARCH, sum))
	await(soon, "Paused")
	if r, _ := s.upgrade(t, "--cluster", "/opt/kelp/next"); r.Code == 0 || !strings.Contains(r.Stderr, "upgrade declared to kelp "+version+" is in progress") {
		t.Errorf("start a second upgrade: %+v, want an error", r)
	}
	s.kubectl(t, "patch", "upgrade", "declared", "--type=merge", `--patch={"spec": {"paused": false}}`)
	await(2*ready, "Done")
	for _, u := range []upgradable{s, agent} {
		if got := u.version(t); got != version {
			t.Errorf("%s runs kelp %s, want %s", u.Name, got, version)
		}
	}
	s.awaitDeployments(t, "default", 1, podUp)
	if out := s.kubectl(t, append([]string{"get", "pods", "--ignore-not-found", "-o", "name"}, evicted...)...); len(evicted) != 2 || out != "" {
		t.Errorf("of the pods %v, these were not evicted: %s", evicted, out)
	}
	s.awaitUncordoned(t)
}
