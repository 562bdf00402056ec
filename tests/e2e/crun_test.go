//go:build e2e

package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// sleepingPod has a name, more of its spec, and more of the spec of its container.
const sleepingPod = `---
apiVersion: v1
kind: Pod
metadata: {name: %[1]s, namespace: default}
spec:
  terminationGracePeriodSeconds: 1
  %[2]s
  containers:
  - name: %[1]s
    image: kelp.local/busybox:v1.35.0
    command: [sh, -c, 'sleep 77777d & wait']
    %[3]s
`

// storageDriver moves a daemon out of its cgroups, so that the daemon outlives the pod.
const storageDriver = `---
apiVersion: v1
kind: Pod
metadata: {name: driver, namespace: default}
spec:
  terminationGracePeriodSeconds: 1
  hostPID: true
  volumes: [{name: cgroups, hostPath: {path: /sys/fs/cgroup}}]
  containers:
  - name: driver
    image: kelp.local/busybox:v1.35.0
    securityContext: {privileged: true}
    volumeMounts: [{name: cgroups, mountPath: /cgroups}]
    command: [sh, -c]
    args:
    - |
      sh -c 'for file in /cgroups/*/cgroup.procs; do echo $$$$ >$file; done; exec sleep 66666d' >/dev/null 2>&1 &
      exec sleep 55555d
`

// runcClass is the RuntimeClass of the manual.
const runcClass = "{apiVersion: node.k8s.io/v1, kind: RuntimeClass, metadata: {name: runc}, handler: runc}\n"

const (
	// postmasters prints the first processes of PostgreSQL, also a process that has lost its shim.
	postmasters = "pgrep -f '^[^ ]*postgres -c shared_buffers'"
	// sleepers prints how many children of sleepingPods run.
	sleepers = "pgrep -f '^sleep 77777d' | wc -l"
	// daemons prints how many daemons of storageDriver run.
	daemons = "pgrep -f '^sleep 66666d' | wc -l"
	// crunProblems prints how many problems of crun name the database.
	crunProblems = "kelp status | grep '^runtime-unusable *crun .*default/db-0' | wc -l"
)

// A new installation with crun on its host runs its pods with crun. Its database survives the loss of crun.
func TestNewInstallationUsesCrun(t *testing.T) {
	scenario.NeedHosts(t, 1)
	s := startWithCrun(t, "crun")
	checkPodFeaturesWithCrun(t, s)
	checkStreamsOfCommands(t, s)
	db := startDatabase(t, s)
	checkRemovalOfCrun(t, s, db)
	checkExplicitCrunNeverFallsBack(t, s)

	s.MustShell(t, "mv /root/crun "+hosts.CrunPath)
	s.AwaitOutputWithin(t, 2*scenario.Ready, "kelp status -o json | grep runtime-unusable | wc -l", "0")
	awaitRuntime(t, s, "explicit", "crun")
	checkSharedProcessesEndWithoutCrun(t, s)
	s.MustWriteFile(t, "/root/killall.sh", textOf(t, "../../packaging/kelp-killall.sh"))
	s.AwaitOutput(t, "sh /root/killall.sh; find /run/containerd -type f 2>/dev/null | wc -l", "0")
}

func startWithCrun(t *testing.T, name string) *scenario.Server {
	t.Helper()
	s := scenario.OwnServer(t, scenario.SpecNamed(name), "")
	if err := s.InstallCrun(t.Context()); err != nil {
		t.Fatal(err)
	}
	s.MustStartKelp(t)
	awaitRuntime(t, s, "coredns", "crun")
	return s
}

func startDatabase(t *testing.T, s *scenario.Server) scenario.Postgres {
	t.Helper()
	db := scenario.Postgres{Namespace: "default", Name: "db"}
	s.ImportStandIns(t, scenario.PostgresImage)
	s.Apply(t, db.Manifest())
	db.AwaitTransactions(t, s, 0, "true")
	awaitRuntime(t, s, "postgres", "crun")
	return db
}

// awaitRuntime waits until a container runs, and a runtime has the record of it. Only crun has a file "status".
func awaitRuntime(t *testing.T, s *scenario.Server, container, runtime string) {
	t.Helper()
	const script = `cd /run/containerd/runc/k8s.io; id=$(kelp crictl ps -q --name='^%s$')
if [ -e "$id/status" ]; then echo crun; elif [ -e "$id/state.json" ]; then echo runc; fi`
	s.AwaitOutputWithin(t, 2*scenario.PodUp, fmt.Sprintf(script, container), runtime)
}

func checkPodFeaturesWithCrun(t *testing.T, s *scenario.Server) {
	t.Helper()
	s.Apply(t, runcClass+
		fmt.Sprintf(sleepingPod, "users", "hostUsers: false", "")+
		fmt.Sprintf(sleepingPod, "sysctl", "securityContext: {sysctls: [{name: net.ipv4.tcp_keepalive_time, value: '321'}]}", "")+
		fmt.Sprintf(sleepingPod, "privileged", "", "securityContext: {privileged: true}")+
		fmt.Sprintf(sleepingPod, "probed", "", "readinessProbe: {exec: {command: ['login --password=swordfish']}, periodSeconds: 2}")+
		fmt.Sprintf(sleepingPod, "way-out", "runtimeClassName: runc", ""))
	awaitRuntime(t, s, "way-out", "runc")
	awaitRuntime(t, s, "sysctl", "crun")
	s.AwaitOutput(t, "kelp kubectl exec sysctl -- sh -c 'cat /proc/sys/net/ipv4/tcp_keepalive_time; grep Seccomp: /proc/1/status' | xargs", "321 Seccomp: 2")
	awaitRuntime(t, s, "privileged", "crun")
	s.AwaitOutput(t, "kelp kubectl exec privileged -- sh -c 'mount -t tmpfs none /tmp && echo mounted'", "mounted")
	s.AwaitOutputWithin(t, scenario.PodUp, "kelp kubectl exec users -- awk '{print $1, ($2 > 0), $3}' /proc/1/uid_map", "0 1 65536")
	s.AwaitOutput(t, "stat -c %u:%g /dev/null", "0:0")

	awaitRuntime(t, s, "probed", "crun")
	s.AwaitDiagnosis(t, scenario.Ready, "problem", "probed", "a program whose name has spaces")
	if out, _ := s.Kelp(t, "doctor"); strings.Contains(out, "swordfish") {
		t.Errorf("the doctor prints the arguments of a probe:\n%s", out)
	}
	s.AwaitLog(t, scenario.Soon, "ExecSync cmd from runtime service failed")
	if log := s.MustShell(t, "journalctl --all --output=cat --unit=kelp"); strings.Contains(log, "swordfish") {
		t.Error("the log contains the arguments of a probe")
	}
	s.MustKubectl(t, "delete", "pods", "users", "sysctl", "privileged", "probed", "way-out", "--timeout=2m")
}

// checkStreamsOfCommands checks that crun cannot give the host's /dev/null to the user of a pod, and
// that the first child of a command has the OOM score of its container.
func checkStreamsOfCommands(t *testing.T, s *scenario.Server) {
	t.Helper()
	s.Apply(t, fmt.Sprintf(sleepingPod, "user", "securityContext: {runAsUser: 999, runAsGroup: 999}", ""))
	awaitRuntime(t, s, "user", "crun")
	s.AwaitOutput(t, "kelp kubectl exec user -- sh -c 'cat; stat -L -c %F /proc/self/fd/[012]' | xargs", "fifo fifo fifo")
	s.AwaitOutput(t, "kelp kubectl exec user -- sh -c 'cat /proc/self/oom_score_adj & wait'", "1000")
	s.AwaitOutput(t, "echo input | kelp kubectl exec -i user -- cat", "input")
	s.MustShell(t, "script -qec 'kelp kubectl exec -it user -- true' /dev/null")
	s.AwaitOutput(t, "stat -c %u:%g /dev/null", "0:0")
	s.MustKubectl(t, "delete", "pod", "user", "--timeout=2m")
}

func checkRemovalOfCrun(t *testing.T, s *scenario.Server, db scenario.Postgres) {
	t.Helper()
	s.Apply(t, fmt.Sprintf(recordingPod, "graceful", "")+fmt.Sprintf(sleepingPod, "shared", "shareProcessNamespace: true", ""))
	s.Apply(t, fmt.Sprintf(sleepingPod, "named", "runtimeClassName: crun", ""))
	awaitRuntime(t, s, "named", "crun")
	named := s.MustShell(t, "kelp crictl ps -q --name=named")
	awaitRuntime(t, s, "graceful", "crun")
	awaitRuntime(t, s, "shared", "runc")
	transactions := db.AwaitTransactions(t, s, 0, "true")
	first := s.MustShell(t, postmasters)

	s.MustWriteFile(t, "/root/hanging", "#!/bin/sh\nexec sleep 44444d\n")
	s.MustShell(t, "mv "+hosts.CrunPath+" /root/crun")
	s.Apply(t, fmt.Sprintf(sleepingPod, "later", "", ""))
	awaitRuntime(t, s, "later", "runc")
	s.AwaitOutputWithin(t, 2*scenario.Ready, crunProblems, "1")
	s.MustShell(t, "install /root/hanging "+hosts.CrunPath+"; systemctl restart kelp")
	s.AwaitOutputWithin(t, 2*scenario.Ready, crunProblems, "1")
	s.AwaitOutput(t, postmasters, first)
	s.AwaitOutput(t, "kelp crictl ps -q --name=named", named)

	// Its trap exits with 1. The kubelet starts the container again in the same sandbox.
	s.MustShell(t, "kelp crictl stop --timeout=60 $(kelp crictl ps -q --name=graceful)")
	s.AwaitOutputWithin(t, scenario.PodUp, "kelp kubectl get pod graceful -o jsonpath={..lastState.terminated.exitCode}", "1")
	awaitRuntime(t, s, "graceful", "runc")
	s.MustKubectl(t, "delete", "pods", "graceful", "shared", "named", "later", "--timeout=2m")
	s.AwaitOutput(t, sleepers, "0")
	s.MustShell(t, "rm "+hosts.CrunPath)

	database := s.MustShell(t, "kelp crictl ps -q --name=postgres")
	s.MustShell(t, "kill -KILL $(ps -o ppid= -p "+first+")")
	awaitRuntime(t, s, "postgres", "runc")
	if _, err := s.Shell(t.Context(), "test ! -e /proc/"+first); err != nil {
		t.Fatalf("a second copy of the database runs beside process %s", first)
	}
	s.AwaitOutput(t, "find /sys/fs/cgroup -type d -name '*"+database+"*' | wc -l", "0")
	db.AwaitTransactions(t, s, transactions, "true")
	db.CheckFiles(t, s)
	s.AwaitOutputWithin(t, 2*scenario.Ready, crunProblems, "0")
}

// checkExplicitCrunNeverFallsBack leaves crun at /root/crun, and a broken program in its place.
func checkExplicitCrunNeverFallsBack(t *testing.T, s *scenario.Server) {
	t.Helper()
	s.MustShell(t, "install /bin/false "+hosts.CrunPath)
	s.MustWriteFile(t, "/etc/kelp/config.yaml.d/runtime.yaml", "containerd: {defaultRuntime: crun}\n")
	s.MustShell(t, "systemctl restart kelp")
	s.Apply(t, fmt.Sprintf(sleepingPod, "explicit", "", ""))
	s.AwaitEvent(t, "default", "explicit", "OCI runtime create failed")
	s.AwaitOutputWithin(t, scenario.Ready, "kelp status -o json | grep -q 'no pod can start with the default runtime crun' && echo reported", "reported")
	s.AwaitOutput(t, "kelp crictl ps -q --name=explicit | wc -l", "0")
}

// checkSharedProcessesEndWithoutCrun needs crun as the explicit default. Otherwise runc runs such containers.
func checkSharedProcessesEndWithoutCrun(t *testing.T, s *scenario.Server) {
	t.Helper()
	s.Apply(t, fmt.Sprintf(sleepingPod, "host-pid", "hostPID: true", "")+storageDriver)
	awaitRuntime(t, s, "host-pid", "crun")
	awaitRuntime(t, s, "driver", "crun")
	s.AwaitOutput(t, sleepers+"; "+daemons, "2\n1")
	s.MustShell(t, "rm "+hosts.CrunPath+"; systemctl restart kelp")
	s.MustKubectl(t, "delete", "pods", "host-pid", "driver", "--timeout=2m")
	s.AwaitOutput(t, sleepers+"; "+daemons, "1\n1")
	s.MustShell(t, "pkill -f '^sleep 66666d'")
}
