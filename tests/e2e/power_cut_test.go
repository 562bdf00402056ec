//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// afterCut is the limit until everything runs again, which includes the kubelet's back-off.
const afterCut = 5 * time.Minute

// powerTest has a server and an agent whose disks lose what was not synced.
type powerTest struct {
	t             *testing.T // owns the hosts
	random        *rand.Rand
	server, agent *scenario.Server
	images        []randomImage     // those that pods on the server use
	sandboxes     map[string]string // of the server, by their addresses
}

// After a power cut at any moment, pods run again without help, with the right files and new addresses.
// KELP_POWER_SEED chooses other moments.
func TestPowerCuts(t *testing.T) {
	scenario.NeedHosts(t, 2)
	seed := uint64(1)
	if text := os.Getenv("KELP_POWER_SEED"); text != "" {
		var err error
		if seed, err = strconv.ParseUint(text, 10, 64); err != nil {
			t.Fatalf("KELP_POWER_SEED: %v", err)
		}
	}
	c := &powerTest{t: t, random: rand.New(rand.NewPCG(seed, 0)), sandboxes: map[string]string{}}
	c.server = c.boot("cut-server", "server", "")
	for _, part := range []struct {
		name string
		run  func(*testing.T)
	}{
		{"first start", c.firstStart},
		{"import and pull", c.importAndPull},
		{"damage of an earlier release", c.earlierDamage},
		{"upgrade", c.upgrade},
		{"move", c.move},
	} {
		if !t.Run(part.name, part.run) {
			return // each part needs the result of the previous one
		}
	}
}

// boot boots a host that starts kelp at each later boot, and restarts it like the packaged unit.
func (c *powerTest) boot(name, command, config string) *scenario.Server {
	t := c.t
	h, err := scenario.Env.Lab.Boot(t.Context(), hosts.Spec{Name: name, LoopDisk: true, Bind: map[string]string{"/opt/kelp/now": scenario.Env.Binary}})
	if err != nil {
		t.Fatal(err)
	}
	s := &scenario.Server{Host: h}
	s.StopAfter(t)
	if err := h.InstallKelp(t.Context(), command, config); err != nil {
		t.Fatal(err)
	}
	s.SaveCPU(t, command, config)
	scenario.Upgradable{Server: s}.SetServiceOptions(t, "RestartSec=1s\n")
	s.MustShell(t, "cp /opt/kelp/now "+hosts.KelpPath+"; systemctl enable -q kelp")
	return s
}

// begin syncs what the test has written, and starts a command without waiting for it.
func (c *powerTest) begin(t *testing.T, s *scenario.Server, command string) {
	t.Helper()
	s.MustShell(t, "sync -f "+scenario.DataDir+"; rm -f /run/out; systemd-run -q --setenv=HOME=/root sh -c '"+command+" >/run/out 2>&1; echo status $? >>/run/out'")
}

// printed is the condition that the command of begin has printed a text, or has ended.
func printed(text string) string { return `grep -qs "` + text + `\|^status " /run/out` }

// awaitMoment returns shortly after a random one of the conditions holds on a host.
func (c *powerTest) awaitMoment(t *testing.T, s *scenario.Server, conditions ...string) {
	t.Helper()
	condition, delay := conditions[c.random.IntN(len(conditions))], time.Duration(c.random.IntN(300))*time.Millisecond
	t.Logf("cutting the power %s after: %s", delay.Round(time.Millisecond), condition)
	s.MustShell(t, fmt.Sprintf("timeout %.0f sh -c 'until %s; do sleep 0.02; done; sleep %.3f'", afterCut.Seconds(), condition, delay.Seconds()))
}

func (c *powerTest) cut(t *testing.T, s *scenario.Server) {
	t.Helper()
	if err := s.PowerCycle(t.Context()); err != nil {
		t.Fatal(err)
	}
	c.server.AwaitOutputWithin(t, afterCut, "kelp kubectl get --raw /readyz", "ok")
}

// checkServer waits until the pods of the server run, and checks their files and addresses.
func (c *powerTest) checkServer(t *testing.T) {
	t.Helper()
	c.server.AwaitOutputWithin(t, afterCut, "pgrep -cx coredns", "1")
	for _, image := range c.images {
		image.awaitFiles(t, c.server)
	}
	reserved := c.server.MustShell(t, `cd /run/kelp/cni/kelp; for address in 10.*; do echo "$address $(head -n 1 "$address")"; done`)
	for line := range strings.Lines(reserved) {
		address, sandbox, _ := strings.Cut(strings.TrimSpace(line), " ")
		if earlier := c.sandboxes[address]; sandbox != "" && earlier != "" && earlier != sandbox {
			t.Errorf("sandbox %s has the address %s of %s", sandbox, address, earlier)
		}
		c.sandboxes[address] = sandbox
	}
}

func (c *powerTest) firstStart(t *testing.T) {
	const layers = containerdRoot + "/*overlayfs/snapshots"
	c.begin(t, c.server, "systemctl start kelp")
	c.awaitMoment(t, c.server,
		"test -e "+scenario.TLSDir, "test -e "+scenario.DataDir+"/server/db", "test -e "+scenario.DataDir+"/bin/runc",
		"test -e "+layers+"/1", "test -e "+scenario.DataDir+"/agent/cni/net.d/10-kelp.conflist", "pgrep -x pause")
	c.cut(t, c.server)
	c.checkServer(t) // the next part cuts the power while these layers are new
}

func (c *powerTest) upgrade(t *testing.T) {
	next, err := scenario.BuildNextVersion()
	if err == nil {
		err = c.server.CopyIn(t.Context(), next, archivesDir+"/next")
	}
	if err != nil {
		t.Fatal(err)
	}
	const command = "kelp upgrade " + archivesDir + "/next"
	c.begin(t, c.server, command)
	const ended = ` || grep -qs "^status " /run/out`
	c.awaitMoment(t, c.server,
		"test -e "+hosts.KelpPath+".next"+ended, printed("upgrading kelp"), "test -e "+scenario.DataDir+"/upgrade/trial.json"+ended,
		"pgrep -x kelp.next"+ended, "test -e "+hosts.KelpPath+".previous"+ended)
	c.cut(t, c.server)
	// The old version runs, or the new one, which may not be confirmed yet.
	hosts.Eventually(t, afterCut, "the upgrade can be completed", func(ctx context.Context) error {
		_, err := c.server.Shell(ctx, command)
		return err
	})
	c.server.AwaitOutputWithin(t, afterCut, "cmp "+hosts.KelpPath+" "+archivesDir+"/next && cmp "+hosts.KelpPath+".previous /opt/kelp/now", "")
	if got := c.server.Version(t); got != scenario.NextVersion {
		t.Errorf("kelp %s is running, want %s", got, scenario.NextVersion)
	}
	c.checkServer(t)
}

// filesInVolume keeps a volume mounted. It is formatted with its image.
const filesInVolume = `
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 100Mi}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: files}
spec:
  strategy: {type: Recreate}
  selector: {matchLabels: {app: files}}
  template:
    metadata: {labels: {app: files}}
    spec:
      terminationGracePeriodSeconds: 1
      containers: [{name: files, image: %q, volumeMounts: [{name: data, mountPath: /data}]}]
      volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
`

// move moves a volume from the server to a new agent, and cuts the power of one of them.
func (c *powerTest) move(t *testing.T) {
	s, image := c.server, c.images[0]
	s.Apply(t, fmt.Sprintf(filesInVolume, image.ref()))
	s.AwaitPod(t, "default", "app=files", afterCut)
	s.MustShell(t, "kelp kubectl exec deployment/files -- cp -a /files /data/")
	c.agent = c.boot("cut-agent", "agent", scenario.AgentConfig(s, s.AgentToken(t))+"containerd: {snapshotter: native}\n")
	c.agent.MustShell(t, "sync -f "+scenario.DataDir)
	c.agent.MustStartKelp(t)
	s.AwaitNode(t, c.agent.Name, scenario.Joined)

	victim := []*scenario.Server{s, c.agent}[c.random.IntN(2)]
	t.Logf("%s loses its power", victim.Name)
	c.begin(t, s, "kelp volume move default/data "+c.agent.Name)
	c.awaitMoment(t, s, printed("first pass"), printed("first pass: copying to"), printed("waiting for pod"), printed("second pass: copying to"), printed("^status "))
	c.cut(t, victim)
	const node = `kelp kubectl get pods -l app=files -o "jsonpath={.items[*].spec.nodeName}"`
	s.AwaitOutputWithin(t, afterCut, node, c.agent.Name)
	for _, dir := range []string{"/data/files", "/files"} {
		s.AwaitOutputWithin(t, afterCut, "kelp kubectl exec deployment/files -- "+checksums(dir), image.checksums)
	}

	// With the snapshotter native, each layer has its own copy of the files below it.
	c.agent.MustShell(t, "cd "+containerdRoot+"/*native/snapshots; find . -path '*/files/*' -type f -exec truncate -s 0 {} +")
	forgetVerifiedLayers(t, c.agent, "native")
	c.agent.AwaitLogCount(t, afterCut, repairMessage, 2)
	s.MustKubectl(t, "delete", "pods", "-l", "app=files")
	s.AwaitOutputWithin(t, afterCut, "kelp kubectl exec deployment/files -- "+checksums("/files"), image.checksums)
}
