//go:build e2e

package tests

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/hosts"
)

// diagnosis is the output of kelp doctor -o json.
type diagnosis struct{ Answers []finding }

type finding struct {
	Level, Subject, Text, Cause string
	Next                        []string
	Effects                     []finding
}

// contains reports whether a finding of this level, or an effect, contains all parts, in this order.
func (d diagnosis) contains(level string, parts ...string) bool {
	for _, a := range d.Answers {
		text := fmt.Sprintf("%s: %s because %s → %s", a.Subject, a.Text, a.Cause, strings.Join(a.Next, " → "))
		found := a.Level == level
		for _, part := range parts {
			_, after, there := strings.Cut(text, part)
			text, found = after, found && there
		}
		if found || (diagnosis{a.Effects}).contains(level, parts...) {
			return true
		}
	}
	return false
}

func (s *server) doctor(ctx context.Context, args ...string) (d diagnosis, status int, err error) {
	r, err := s.Exec(ctx, "", append([]string{hosts.KelpPath, "doctor", "-o", "json"}, args...)...)
	if err != nil {
		return d, 0, err
	}
	if err := json.Unmarshal([]byte(r.Stdout), &d); err != nil {
		return d, r.Code, fmt.Errorf("%w: %s%s", err, r.Stdout, r.Stderr)
	}
	return d, r.Code, nil
}

// awaitDiagnosis waits until kelp doctor prints a finding with these parts.
func (s *server) awaitDiagnosis(t *testing.T, limit time.Duration, level string, parts ...string) {
	t.Helper()
	s.awaitDiagnoses(t, limit, level, parts)
}

// awaitDiagnoses waits until kelp doctor prints all these findings in one run, and returns its
// output. For problems, the exit status must be 3.
func (s *server) awaitDiagnoses(t *testing.T, limit time.Duration, level string, all ...[]string) (d diagnosis) {
	t.Helper()
	var last error // of the last complete run
	hosts.Eventually(t, limit, "kelp doctor reports the expected findings", func(ctx context.Context) (err error) {
		now, status, err := s.doctor(ctx)
		if err != nil {
			return errors.Join(err, last)
		}
		defer func() { last = err }()
		var missing []string
		for _, parts := range all {
			if !now.contains(level, parts...) {
				missing = append(missing, fmt.Sprintf("%s %q", level, parts))
			}
		}
		switch {
		case len(missing) > 0:
			return fmt.Errorf("missing %s in %+v", strings.Join(missing, ", "), now.Answers)
		case level == "problem" && status != 3:
			return fmt.Errorf("the exit status is %d, want 3", status)
		}
		d = now
		return nil
	})
	return d
}

// awaitNoProblem waits until kelp doctor reports a subject as good, or with another accepted level.
func (s *server) awaitNoProblem(t *testing.T, limit time.Duration, subject string, accepted ...string) {
	t.Helper()
	hosts.Eventually(t, limit, "kelp doctor reports no problem of "+subject, func(ctx context.Context) error {
		d, _, err := s.doctor(ctx)
		about := subject + ": "
		found := slices.ContainsFunc(append(accepted, "good"), func(level string) bool { return d.contains(level, about) })
		if err == nil && (d.contains("problem", about) || !found) {
			return fmt.Errorf("it reports %+v", d.Answers)
		}
		return err
	})
}

// awaitHealthy waits until kelp doctor reports no problem at all.
func (s *server) awaitHealthy(t *testing.T) {
	t.Helper()
	hosts.Eventually(t, ready, "kelp doctor reports no problems", func(ctx context.Context) error {
		_, err := s.Run(ctx, hosts.KelpPath, "doctor")
		return err
	})
}

func TestDoctorReportsWhyDNSFails(t *testing.T) {
	s := sharedServer(t)
	s.awaitNoProblem(t, ready, "dns")
	system := func(args ...string) { s.kubectl(t, append([]string{"-n", "kube-system"}, args...)...) }
	system("patch", "service", "kube-dns", "-p", `{"spec":{"selector":{"k8s-app":"another"}}}`)
	s.awaitDiagnosis(t, 3*soon, "problem", "dns: ", "does not resolve kubernetes.default.svc", "the Service kube-dns has no ready endpoints", "systemctl restart kelp")
	system("patch", "service", "kube-dns", "-p", `{"spec":{"selector":{"k8s-app":"kube-dns"}}}`)
	system("scale", "deployment", "coredns", "--replicas=0")
	s.awaitDiagnosis(t, 3*soon, "problem", "dns: ", "CoreDNS is scaled to 0", "scale deploy/coredns --replicas=1")
	system("scale", "deployment", "coredns", "--replicas=1")
	s.awaitDeployments(t, "kube-system", 1, podUp)
	s.awaitNoProblem(t, 3*soon, "dns")
	system("delete", "service", "kube-dns")
	s.awaitDiagnosis(t, 3*soon, "problem", "dns: ", "the Service kube-dns does not exist", "systemctl restart kelp")
	s.run(t, "systemctl restart kelp")
	s.awaitNoProblem(t, ready, "dns")
}

func TestDoctorReportsMissingControllerManagerRole(t *testing.T) {
	s := sharedServer(t)
	const binding = "system:kube-controller-manager"
	text := s.kubectl(t, "get", "clusterrolebinding", binding, "-o", "jsonpath={.roleRef.name} {.subjects[0].name}")
	if text != binding+" "+binding {
		t.Fatalf("ClusterRoleBinding %s is for %s", binding, text)
	}
	s.kubectl(t, "delete", "clusterrolebinding", binding)
	s.awaitDiagnosis(t, soon, "problem", "controllers: kube-controller-manager is not allowed to list deployments", "the ClusterRole or ClusterRoleBinding "+binding, "systemctl restart kelp")
	// The suggested command fixes it.
	s.run(t, "systemctl restart kelp")
	s.awaitNoProblem(t, ready, "controllers")
}

// While kelp is stopped, the doctor reports why, and its suggestions work.
func TestDoctorWithoutKelp(t *testing.T) {
	s := sharedServer(t)
	s.awaitDeployments(t, "kube-system", 1, ready) // the bundle contains the log of CoreDNS
	s.stopKelp(t)
	defer s.run(t, "systemctl start kelp")
	s.awaitDiagnosis(t, soon, "problem", "kelp: kelp is not running", "systemctl start kelp")
	d, _, err := s.doctor(t.Context())
	if err != nil || !d.contains("problem", "api: the API server is unreachable", "kelp is not running") || !d.contains("unknown", "cluster: ", "the API server is unreachable") {
		t.Errorf("want the API server as unreachable and the cluster as not checked, got %+v, %v", d, err)
	}
	if r, err := s.Exec(t.Context(), "", hosts.KelpPath, "doctor", "--bundle=/root/down.tar.gz"); err != nil || r.Code != 3 || !strings.Contains(r.Stderr, "wrote /root/down.tar.gz") {
		t.Errorf("create a support bundle without kelp: exit status %d, %v: %s", r.Code, err, r.Stderr)
	}
	if files := s.run(t, "tar -tzf /root/down.tar.gz"); !strings.Contains(files, "/machine/journal.txt") || !strings.Contains(files, "/logs/kube-system_coredns") {
		t.Errorf("the bundle lacks the journal or the logs of CoreDNS: %s", files)
	}
	s.reissue(t, "scheduler", -355*24*time.Hour, 10*24*time.Hour-time.Hour)
	s.awaitDiagnosis(t, soon, "warning", "certificates: certificate scheduler expires in 9 days", "kelp is not running", "kelp certificate rotate scheduler")
	s.checkInvalidCertificates(t)
	s.run(t, "systemd-run -q --unit=taker socat TCP-LISTEN:6443,fork,reuseaddr /dev/null; until ss -ltnH | grep -q :6443; do :; done") // without reuseaddr, kelp could not use the port for a minute
	if r, err := s.Exec(t.Context(), "", "systemctl", "start", "kelp"); err != nil || r.Code == 0 {
		t.Errorf("kelp started although its port is in use: %v", err)
	}
	s.awaitDiagnosis(t, soon, "problem", "kelp: kelp is not running", "port 6443 (API server) is in use by socat")
	s.awaitDiagnosis(t, soon, "problem", "port 6443: port 6443 (API server) is in use by socat")
	s.run(t, "systemctl stop taker; systemctl reset-failed kelp; systemctl start kelp")
	s.awaitNoProblem(t, ready, "kelp")
	s.awaitNoProblem(t, soon, "api", "warning") // slow on a busy machine

	// The running API server rejects expired certificates.
	s.reissue(t, "kelp", -50*time.Hour, -time.Hour)
	s.awaitDiagnoses(t, soon, "problem", []string{"api: the API server at https://127.0.0.1:6443 is unreachable", "certificate kelp expired", "kelp certificate rotate kelp"}, []string{"certificates: certificate kelp expired"})
	s.run(t, hosts.KelpPath+" certificate rotate kelp")
	s.awaitNoProblem(t, soon, "api")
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
    image: ` + webImage + `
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
    image: ` + webImage + `
    imagePullPolicy: Never
    command: [sh, -c, "sleep 1000; : command-of-the-careless-one"]
    args: [--requirepass, argument-of-the-careless-one]
    env: [{name: PLAIN, value: environment-of-the-careless-one}]
    livenessProbe:
      httpGet: {port: 8080, httpHeaders: [{name: X-Key, value: header-of-the-careless-one}]}
      initialDelaySeconds: 3600
`

func TestSupportBundleContainsNoSecrets(t *testing.T) {
	s := sharedServer(t)
	s.namespace(t, "careless")
	s.apply(t, podWithSecrets)
	s.awaitPodNamed(t, "careless", "careless", podUp)
	s.apply(t, loggingPod)
	defer s.kubectl(t, "-n", "kube-system", "delete", "pod/noisy", "secret/noisy", "configmap/noisy", "--wait=false")
	s.awaitPodNamed(t, "kube-system", "noisy", podUp)
	s.write(t, "/etc/kelp/registries.yaml", "configs:\n  registry.test:\n    auth: {username: user, password: registry-password-of-this-test}\n")
	defer s.run(t, "rm /etc/kelp/registries.yaml")
	s.run(t, "rm -rf /root/bundle; mkdir /root/bundle")
	hosts.Eventually(t, soon, "the pod has written its log", func(ctx context.Context) error {
		out, err := s.Kubectl(ctx, "-n", "kube-system", "logs", "noisy")
		if err == nil && !strings.Contains(out, "this is noisy") {
			err = errors.New(out)
		}
		return err
	})
	secrets := []string{
		"annotation-of-the-careless-one", "command-of-the-careless-one", "argument-of-the-careless-one", "environment-of-the-careless-one", "header-of-the-careless-one",
		"se<cr>et-of-the-noisy-one", "configmap-of-the-noisy-one", "environment-of-the-noisy-one", "registry-password-of-this-test", "PRIVATE KEY",
		s.serverToken(t), s.agentToken(t), s.run(t, "cat "+dataDir+"/server/token | cut -d. -f5"),
	}
	for _, name := range []string{"b.tar.zst", "b.tar.gz"} {
		r, err := s.Exec(t.Context(), "", hosts.KelpPath, "doctor", "--bundle=/root/bundle/"+name)
		if err != nil || r.Code == 1 || !strings.Contains(r.Stderr, "wrote /root/bundle/"+name) {
			t.Fatalf("create support bundle %s: exit status %d, %v: %s", name, r.Code, err, r.Stderr)
		}
	}
	if mode := s.run(t, "stat -c %a /root/bundle/b.tar.zst"); mode != "600" {
		t.Errorf("the bundle has mode %s, want 600", mode)
	}
	s.run(t, "cd /root/bundle; mkdir zst gz; tar -xzf b.tar.gz -C gz --strip-components=1; tar --zstd -xf b.tar.zst -C zst --strip-components=1")
	for _, secret := range secrets {
		r, err := s.Exec(t.Context(), "", "grep", "-rlF", "--", secret, "/root/bundle/gz", "/root/bundle/zst")
		if err != nil || r.Code != 1 {
			t.Errorf("the bundle contains the secret %.12q… in %s (exit status %d, %v)", secret, r.Stdout, r.Code, err)
		}
	}
	for path, want := range map[string]string{
		"report.txt": "good", "status.json": `"apiserver"`, "config.yaml": "clusterCIDRs", "args/kube-apiserver.txt": "authorization", "objects/pods.json": `"name": "careless"`,
		"objects/nodes.json": s.node(t).Name, "objects/leases.json": "[", "objects/addons.json": "coredns.yaml", "certificates.json": `"notAfter"`, "machine/disk.txt": "Use%",
		"machine/nft.txt": "table", "machine/routes.txt": "default", "machine/containers.txt": "coredns", "machine/journal.txt": "starting kelp server",
		"logs/kube-system/noisy/c.log": "this is noisy: (redacted)", "machine/proc-self-mountinfo": "overlay",
	} {
		if r, err := s.Exec(t.Context(), "", "grep", "-qF", "--", want, "/root/bundle/zst/"+path); err != nil || r.Code != 0 {
			t.Errorf("%s in the bundle does not contain %q: %v", path, want, err)
		}
	}
}

func TestClusterStatus(t *testing.T) {
	s := sharedServer(t)
	name := s.node(t).Name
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
	if err := json.Unmarshal([]byte(s.run(t, hosts.KelpPath+" status --wait -o json")), &st); err != nil {
		t.Fatal(err)
	}
	c := st.Cluster
	if !st.Ready || st.Node != name || len(st.Components) < 10 || c.Problem != "" || len(c.Nodes) != 1 || !c.Nodes[0].Server || !c.Nodes[0].Ready || c.Nodes[0].Version == "" || c.Datastore.Kind != "sqlite" || c.Certificate.DaysLeft < 25 {
		t.Errorf("kelp status shows %+v", st)
	}
	// Interrupted after two updates, it exits with status 0.
	out := s.run(t, hosts.KelpPath+` status --watch --components >/root/watched & pid=$!
until [ "$(grep -c ^COMPONENT /root/watched)" -ge 2 ]; do kill -0 $pid; sleep 0.1; done
kill -INT $pid; wait $pid; cat /root/watched`)
	if strings.Count(out, name+"  server  ready") < 2 || !strings.Contains(out, "apiserver") || strings.Contains(out, "\x1b") {
		t.Errorf("kelp status --watch shows %q", out)
	}
}
