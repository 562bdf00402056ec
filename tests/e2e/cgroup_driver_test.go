//go:build e2e

package e2e

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// countingSite serves its volume on the agent. It counts in two files of the volume, so they differ by
// at most one in a copy of a single moment. Its preStop hook leaves a line on the host.
const countingSite = `
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: pages}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 10Mi}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: site}
spec:
  selector: {matchLabels: {app: site}}
  template:
    metadata:
      labels: {app: site}
      annotations: {backup.kelp.io/freeze: "true", backup.kelp.io/freeze-timeout: 5m}
    spec:
      nodeSelector: {site: here}
      containers:
      - name: web
        image: kelp.local/busybox:v1.35.0
        command:
        - sh
        - -c
        - |
          trap exit TERM
          cd /data
          cat first second | wc -l >at-start; wc -l <first >first-at-start
          rm -f first second
          httpd -p 8080 -h /data
          while :; do echo >>first; echo >>second; sleep 0.5; done
        lifecycle: {preStop: {exec: {command: [sh, -c, "echo stopped >>/host/stops"]}}}
        resources: {limits: {memory: 64Mi}}
        volumeMounts: [{name: pages, mountPath: /data}, {name: host, mountPath: /host}]
      volumes: [{name: pages, persistentVolumeClaim: {claimName: pages}}, {name: host, hostPath: {path: /root}}]
---
apiVersion: v1
kind: Service
metadata: {name: site}
spec: {type: LoadBalancer, selector: {app: site}, ports: [{port: 8090, targetPort: 8080}]}
`

// What depends on cgroups works with the driver that kelp chooses for the machine: limits, the freeze
// of a backup, a shutdown, and pods that outlive an upgrade. TestOrdinaryMachine runs this scenario with
// cgroup v2, so it is short.
func TestCgroupDriverOfTheMachine(t *testing.T) {
	scenario.NeedHosts(t, 2)
	s := scenario.BootUpgradable(t, "cg-server", "server", scenario.WithGateway)
	agent := scenario.OwnHost(t, scenario.SpecNamed("cg-agent"), "agent", scenario.AgentConfig(s.Server, s.AgentToken(t))+scenario.SiteLabel)
	for _, step := range []struct {
		name string
		test func(t *testing.T, s, agent *scenario.Server)
	}{
		{"a server has a site", checkExampleSite},
		{"an agent joins", checkAgentLimitsPod},
		{"the processes of pods are limited", checkProcessLimits},
		{"a backup freezes the pod", checkBackupFreezesPod},
		{"a shutdown stops the pod", checkShutdownStopsPod},
		{"pods outlive an upgrade", checkPodsOutliveUpgrade},
	} {
		if !t.Run(step.name, func(t *testing.T) { step.test(t, s.Server, agent) }) {
			return
		}
	}
}

func checkExampleSite(t *testing.T, s, _ *scenario.Server) {
	site, err := os.ReadFile("../../examples/site.yaml")
	if err != nil {
		t.Fatal(err)
	}
	s.MustWriteFile(t, scenario.ManifestsDir+"/demo.yaml", string(site))
	awaitExampleSite(t, s)
}

func awaitExampleSite(t *testing.T, s *scenario.Server) {
	t.Helper()
	s.AwaitOutputWithin(t, 2*scenario.Ready, "curl --silent --max-time 10 http://"+s.Address, "<h1>Hello from kelp</h1>")
}

// inSite runs a script in the pod of countingSite.
func inSite(t *testing.T, s *scenario.Server, script string) string {
	t.Helper()
	pod := s.AwaitPod(t, "default", "app=site", scenario.VolumesBack)
	return s.MustKubectl(t, "exec", pod.Name, "--", "sh", "-euc", script)
}

func checkAgentLimitsPod(t *testing.T, s, agent *scenario.Server) {
	agent.MustStartKelp(t)
	s.MustWriteFile(t, scenario.ManifestsDir+"/site.yaml", countingSite)
	limit := inSite(t, s, "echo saved >/data/index.html; cd /sys/fs/cgroup; cat memory.max 2>/dev/null || cat memory/memory.limit_in_bytes")
	if limit != "67108864" {
		t.Errorf("the memory limit of the container is %s", limit)
	}
	s.AwaitSite(t, "saved")

	unified := agent.MustShell(t, "stat --file-system --format=%T /sys/fs/cgroup") == "cgroup2fs"
	scopes := agent.MustShell(t, "systemctl list-units --no-legend 'cri-containerd-*.scope'")
	if managed := scopes != ""; managed != unified {
		t.Errorf("with cgroup v2: %v, systemd has these scopes of containers: %q", unified, scopes)
	}
	t.Log("systemd manages the cgroups of pods:", unified)
}

// findProcessLimits sets $machine to the limit of the host, $pod to the cgroup of a pod, and $all to that of all pods.
// The argument is a pattern for the UID of a pod of the class Burstable.
const findProcessLimits = `cd /sys/fs/cgroup; [ -e cgroup.controllers ] || cd pids
machine=$(cat /proc/sys/kernel/pid_max /proc/sys/kernel/threads-max pids.max 2>/dev/null | grep -v max | sort -n | head -1)
all=$(echo kubepods*); pod=$(echo $all/*/*pod%s*)
`

func checkProcessLimits(t *testing.T, s, agent *scenario.Server) {
	uid := string(s.AwaitPod(t, "default", "app=site", scenario.PodUp).UID)
	find := fmt.Sprintf(findProcessLimits, strings.ReplaceAll(uid, "-", "?"))
	out := agent.MustShell(t, find+"echo $machine $(cat $all/pids.max $pod/pids.max)")
	var machine, all, pod int
	if _, err := fmt.Sscan(out, &machine, &all, &pod); err != nil || pod != machine/2 || all <= pod || all > machine-machine/10 {
		t.Fatalf("the limits of the machine, of all pods and of one pod are %q: %v", out, err)
	}

	// A pod of an older release has no limit.
	remove, read := "echo max >$pod/pids.max", "cat $pod/pids.max"
	if agent.MustShell(t, "stat --file-system --format=%T /sys/fs/cgroup") == "cgroup2fs" {
		remove = "systemctl set-property --runtime ${pod##*/} TasksMax=infinity"
		read = `[ "$(cat $pod/pids.max)" = "$(systemctl show --value --property=TasksMax ${pod##*/})" ] || echo differs; ` + read
	}
	agent.MustShell(t, find+remove)
	agent.AwaitOutputWithin(t, scenario.Ready, find+read, fmt.Sprint(pod))
}

func checkBackupFreezesPod(t *testing.T, s, agent *scenario.Server) {
	uid := string(s.AwaitPod(t, "default", "app=site", scenario.PodUp).UID)
	state := freezerFile(t, agent, uid)
	agent.MustWriteFile(t, "/root/watch", `until grep -qx 'FROZEN\|1' `+state+`; do sleep 0.1; done; touch /root/frozen`)
	agent.MustShell(t, "systemd-run --quiet sh /root/watch")
	s.MustShell(t, "kelp volume backup pages")
	agent.MustShell(t, "test -e /root/frozen")
	inSite(t, s, "echo newer >/data/index.html") // a frozen pod runs no command
	s.AwaitSite(t, "newer")

	s.MustShell(t, "kelp volume restore --yes pages")
	s.AwaitSite(t, "saved")
	var both, first int
	if _, err := fmt.Sscan(inSite(t, s, "cat /data/at-start /data/first-at-start"), &both, &first); err != nil {
		t.Fatal(err)
	}
	second := both - first
	oneMoment := second == first || second == first-1
	if first == 0 || !oneMoment {
		t.Errorf("the backup has the counts %d and %d, which are not of one moment", first, second)
	}
}

// freezerFile returns the file that says whether a pod is frozen, in either version of cgroups.
func freezerFile(t *testing.T, node *scenario.Server, uid string) string {
	t.Helper()
	return node.MustShell(t, "find /sys/fs/cgroup/ -regex '.*pod"+strings.ReplaceAll(uid, "-", ".")+"[^/]*/\\(freezer.state\\|cgroup.freeze\\)' | sort | head -1")
}

func checkShutdownStopsPod(t *testing.T, s, agent *scenario.Server) {
	agent.MustShell(t, "rm -f /root/stops")
	rebootWithKelp(t, agent)
	if stops := agent.MustShell(t, "cat /root/stops"); stops != "stopped" {
		t.Errorf("the preStop hook has recorded %q", stops)
	}
	s.AwaitSite(t, "saved")
}

func checkPodsOutliveUpgrade(t *testing.T, s, _ *scenario.Server) {
	const processes = "pgrep --exact 'httpd|kelp-gateway'"
	before := s.MustShell(t, processes)
	if r, _ := s.Upgrade(t, "--timeout=10m", "/opt/kelp/next"); r.Code != 0 {
		t.Fatalf("kelp upgrade: %+v", r)
	}
	if got := s.Version(t); got != scenario.NextVersion {
		t.Errorf("kelp %s is running, want %s", got, scenario.NextVersion)
	}
	if after := s.MustShell(t, processes); after != before {
		t.Errorf("the processes of the pods were %q and are %q", before, after)
	}
	awaitExampleSite(t, s)
	s.AwaitSite(t, "saved")
}
