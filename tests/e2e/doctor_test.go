//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// awaitHealthy waits until kelp doctor reports no problem at all.
func awaitHealthy(t *testing.T, s *scenario.Server) {
	t.Helper()
	hosts.Eventually(t, scenario.Ready, "kelp doctor reports no problems", func(ctx context.Context) error {
		_, err := s.Run(ctx, hosts.KelpPath, "doctor")
		return err
	})
}

func TestDoctorReportsWhyDNSFails(t *testing.T) {
	scenario.FullOnly(t)
	s := scenario.SharedServer(t)
	scenario.CheckAdvice(t)
	s.AwaitNoProblem(t, scenario.Ready, "dns")
	system := func(args ...string) { s.MustKubectl(t, append([]string{"-n", "kube-system"}, args...)...) }
	system("patch", "service", "kube-dns", "-p", `{"spec":{"selector":{"k8s-app":"another"}}}`)
	s.AwaitDiagnosis(t, 3*scenario.Soon, "problem", "dns: ", "does not resolve kubernetes.default.svc", "the Service kube-dns has no ready endpoints", "systemctl restart kelp")
	system("patch", "service", "kube-dns", "-p", `{"spec":{"selector":{"k8s-app":"kube-dns"}}}`)
	system("scale", "deployment", "coredns", "--replicas=0")
	s.AwaitDiagnosis(t, 3*scenario.Soon, "problem", "dns: ", "CoreDNS is scaled to 0", "scale deploy/coredns --replicas=1").Follow(t, "scale")
	s.AwaitDeployments(t, "kube-system", 1, scenario.PodUp)
	s.AwaitNoProblem(t, 3*scenario.Soon, "dns")
}

func TestDoctorReportsMissingControllerManagerRole(t *testing.T) {
	s := scenario.SharedServer(t)
	scenario.CheckAdvice(t)
	const binding = "system:kube-controller-manager"
	text := s.MustKubectl(t, "get", "clusterrolebinding", binding, "-o", "jsonpath={.roleRef.name} {.subjects[0].name}")
	if text != binding+" "+binding {
		t.Fatalf("ClusterRoleBinding %s is for %s", binding, text)
	}
	s.MustKubectl(t, "delete", "clusterrolebinding", binding)
	s.AwaitDiagnosis(t, scenario.Soon, "problem", "controllers: kube-controller-manager is not allowed to list deployments", "the ClusterRole or ClusterRoleBinding "+binding, "systemctl restart kelp").Follow(t, "restart")
	s.AwaitNoProblem(t, scenario.Ready, "controllers")
}

// While kelp is stopped, the doctor reports why, and its suggestions work.
func TestDoctorWithoutKelp(t *testing.T) {
	scenario.FullOnly(t)
	s := scenario.SharedServer(t)
	scenario.CheckAdvice(t)
	s.AwaitDeployments(t, "kube-system", 1, scenario.Ready) // the bundle contains the log of CoreDNS
	s.MustStopKelp(t)
	defer s.MustShell(t, "systemctl start kelp")
	stopped := s.AwaitDiagnosis(t, scenario.Soon, "problem", "kelp: kelp is not running", "systemctl start kelp")
	d, _, err := s.Doctor(t.Context())
	if err != nil || !d.Contains("problem", "api: the API server is unreachable", "kelp is not running") || !d.Contains("unknown", "cluster: ", "the API server is unreachable") {
		t.Errorf("want the API server as unreachable and the cluster as not checked, got %+v, %v", d, err)
	}
	if r, err := s.Exec(t.Context(), "", hosts.KelpPath, "doctor", "--bundle=/root/down.tar.gz"); err != nil || r.Code != 3 || !strings.Contains(r.Stderr, "wrote /root/down.tar.gz") {
		t.Errorf("create a support bundle without kelp: exit status %d, %v: %s", r.Code, err, r.Stderr)
	}
	if files := s.MustShell(t, "tar -tzf /root/down.tar.gz"); !strings.Contains(files, "/machine/journal.txt") || !strings.Contains(files, "/logs/kube-system_coredns") {
		t.Errorf("the bundle lacks the journal or the logs of CoreDNS: %s", files)
	}
	reissue(t, s, "scheduler", -355*24*time.Hour, 10*24*time.Hour-time.Hour)
	s.AwaitDiagnosis(t, scenario.Soon, "warning", "certificates: certificate scheduler expires in 9 days", "kelp is not running", "kelp certificate rotate scheduler")
	checkInvalidCertificates(t, s)
	s.MustShell(t, "systemd-run -q --unit=taker socat TCP-LISTEN:6443,fork,reuseaddr /dev/null; until ss -ltnH | grep -q :6443; do :; done") // without reuseaddr, kelp could not use the port for a minute
	if r, err := s.Exec(t.Context(), "", "systemctl", "start", "kelp"); err != nil || r.Code == 0 {
		t.Errorf("kelp started although its port is in use: %v", err)
	}
	s.AwaitDiagnosis(t, scenario.Soon, "problem", "kelp: kelp is not running", "port 6443 (API server) is in use by socat")
	s.AwaitDiagnosis(t, scenario.Soon, "problem", "port 6443: port 6443 (API server) is in use by socat")
	s.MustShell(t, "systemctl stop taker; systemctl reset-failed kelp")
	stopped.Follow(t, "systemctl start")
	s.AwaitNoProblem(t, scenario.Ready, "kelp")
	s.AwaitNoProblem(t, scenario.Soon, "api", "warning") // slow on a busy machine
	s.MustShell(t, "systemctl disable kelp")
	s.AwaitDiagnosis(t, scenario.Soon, "warning", "boot: kelp does not start after a reboot").Follow(t, "systemctl enable")
	s.MustShell(t, "systemctl is-enabled kelp")

	// The running API server rejects expired certificates.
	reissue(t, s, "kelp", -50*time.Hour, -time.Hour)
	d = s.AwaitDiagnoses(t, scenario.Soon, "problem", []string{"api: the API server at https://127.0.0.1:6443 is unreachable", "certificate kelp expired", "kelp certificate rotate kelp"}, []string{"certificates: certificate kelp expired"})
	s.AdviceFor(d, "problem", "api: ").Follow(t, "kelp certificate rotate")
	s.AwaitNoProblem(t, scenario.Soon, "api")
}

// loggingPod logs its environment, in a namespace whose logs are in the support bundle.
const loggingPod = `
apiVersion: v1
kind: Secret
metadata: {name: noisy, namespace: kube-system}
stringData: {password: "se<cr>et-of-the-noisy-one"}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: noisy, namespace: kube-system}
data: {setting: configmap-of-the-noisy-one}
---
apiVersion: v1
kind: Pod
metadata: {name: noisy, namespace: kube-system}
spec:
  terminationGracePeriodSeconds: 1
  containers:
  - name: c
    image: ` + scenario.WebImage + `
    imagePullPolicy: Never
    command: [sh, -c, 'echo "this is noisy: $PASSWORD"; sleep 1000']
    env:
    - {name: PASSWORD, valueFrom: {secretKeyRef: {name: noisy, key: password}}}
    - {name: PLAIN, value: environment-of-the-noisy-one}
`

// podWithSecrets has a password in each field where users put one.
const podWithSecrets = `
apiVersion: v1
kind: Pod
metadata: {name: careless, namespace: careless, annotations: {example.test/dsn: annotation-of-the-careless-one}}
spec:
  terminationGracePeriodSeconds: 1
  containers:
  - name: c
    image: ` + scenario.WebImage + `
    imagePullPolicy: Never
    command: [sh, -c, "sleep 1000; : command-of-the-careless-one"]
    args: [--requirepass, argument-of-the-careless-one]
    env: [{name: PLAIN, value: environment-of-the-careless-one}]
    livenessProbe:
      httpGet: {port: 8080, httpHeaders: [{name: X-Key, value: header-of-the-careless-one}]}
      initialDelaySeconds: 3600
`

func TestSupportBundleContainsNoSecrets(t *testing.T) {
	s := scenario.SharedServer(t)
	s.Namespace(t, "careless")
	s.Apply(t, podWithSecrets)
	s.AwaitPodNamed(t, "careless", "careless", scenario.PodUp)
	s.Apply(t, loggingPod)
	defer s.MustKubectl(t, "-n", "kube-system", "delete", "pod/noisy", "secret/noisy", "configmap/noisy", "--wait=false")
	s.AwaitPodNamed(t, "kube-system", "noisy", scenario.PodUp)
	s.MustWriteFile(t, "/etc/kelp/registries.yaml", "configs:\n  registry.test:\n    auth: {username: user, password: registry-password-of-this-test}\n")
	defer s.MustShell(t, "rm /etc/kelp/registries.yaml")
	s.MustShell(t, "rm -rf /root/bundle; mkdir /root/bundle")
	hosts.Eventually(t, scenario.Soon, "the pod has written its log", func(ctx context.Context) error {
		out, err := s.Kubectl(ctx, "-n", "kube-system", "logs", "noisy")
		if err == nil && !strings.Contains(out, "this is noisy") {
			err = errors.New(out)
		}
		return err
	})
	secrets := []string{
		"annotation-of-the-careless-one", "command-of-the-careless-one", "argument-of-the-careless-one", "environment-of-the-careless-one", "header-of-the-careless-one",
		"se<cr>et-of-the-noisy-one", "configmap-of-the-noisy-one", "environment-of-the-noisy-one", "registry-password-of-this-test", "PRIVATE KEY",
		s.ServerToken(t), s.AgentToken(t), s.MustShell(t, "cat "+scenario.DataDir+"/server/token | cut -d. -f5"),
	}
	for _, name := range []string{"b.tar.zst", "b.tar.gz"} {
		r, err := s.Exec(t.Context(), "", hosts.KelpPath, "doctor", "--bundle=/root/bundle/"+name)
		if err != nil || r.Code == 1 || !strings.Contains(r.Stderr, "wrote /root/bundle/"+name) {
			t.Fatalf("create support bundle %s: exit status %d, %v: %s", name, r.Code, err, r.Stderr)
		}
	}
	if mode := s.MustShell(t, "stat -c %a /root/bundle/b.tar.zst"); mode != "600" {
		t.Errorf("the bundle has mode %s, want 600", mode)
	}
	s.MustShell(t, "cd /root/bundle; mkdir zst gz; tar -xzf b.tar.gz -C gz --strip-components=1; tar --zstd -xf b.tar.zst -C zst --strip-components=1")
	for _, secret := range secrets {
		r, err := s.Exec(t.Context(), "", "grep", "-rlF", "--", secret, "/root/bundle/gz", "/root/bundle/zst")
		if err != nil || r.Code != 1 {
			t.Errorf("the bundle contains the secret %.12q… in %s (exit status %d, %v)", secret, r.Stdout, r.Code, err)
		}
	}
	for path, want := range map[string]string{
		"report.txt": "good", "status.json": `"apiserver"`, "config.yaml": "clusterCIDRs", "args/kube-apiserver.txt": "authorization", "objects/pods.json": `"name": "careless"`,
		"objects/nodes.json": s.Node(t).Name, "objects/leases.json": "[", "objects/addons.json": "coredns.yaml", "certificates.json": `"notAfter"`, "machine/disk.txt": "Use%",
		"machine/nft.txt": "table", "machine/routes.txt": "default", "machine/containers.txt": "coredns", "machine/journal.txt": "starting kelp server",
		"logs/kube-system/noisy/c.log": "this is noisy: (redacted)", "machine/proc-self-mountinfo": "overlay",
	} {
		if r, err := s.Exec(t.Context(), "", "grep", "-qF", "--", want, "/root/bundle/zst/"+path); err != nil || r.Code != 0 {
			t.Errorf("%s in the bundle does not contain %q: %v", path, want, err)
		}
	}
}

func TestClusterStatus(t *testing.T) {
	s := scenario.SharedServer(t)
	name := s.Node(t).Name
	var st struct {
		Ready      bool
		Node       string
		Components []struct{ Name string }
		Cluster    struct {
			Problem string
			Nodes   []struct {
				Name          string
				Server, Ready bool
				Version       string
			}
			Datastore   struct{ Kind string }
			Certificate struct{ DaysLeft int }
		}
	}
	if err := json.Unmarshal([]byte(s.MustShell(t, hosts.KelpPath+" status --wait -o json")), &st); err != nil {
		t.Fatal(err)
	}
	c := st.Cluster
	if !st.Ready || st.Node != name || len(st.Components) < 10 || c.Problem != "" || len(c.Nodes) != 1 || !c.Nodes[0].Server || !c.Nodes[0].Ready || c.Nodes[0].Version == "" || c.Datastore.Kind != "sqlite" || c.Certificate.DaysLeft < 25 {
		t.Errorf("kelp status shows %+v", st)
	}
	// Interrupted after two updates, it exits with status 0.
	out := s.MustShell(t, hosts.KelpPath+` status --watch --components >/root/watched & pid=$!
until [ "$(grep -c ^COMPONENT /root/watched)" -ge 2 ]; do kill -0 $pid; sleep 0.1; done
kill -INT $pid; wait $pid; cat /root/watched`)
	if strings.Count(out, name+"  server  ready") < 2 || !strings.Contains(out, "apiserver") || strings.Contains(out, "\x1b") {
		t.Errorf("kelp status --watch shows %q", out)
	}
}
