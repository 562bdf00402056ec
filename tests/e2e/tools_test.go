//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// The kelp binary contains all tools that an administrator needs.
func TestEmbeddedTools(t *testing.T) {
	s := scenario.SharedServer(t)
	s.AwaitDeployments(t, "kube-system", 1, scenario.Ready)
	s.MustShell(t, "ln -sf "+hosts.KelpPath+" /usr/local/bin/kubectl")
	for script, want := range map[string]string{
		"kelp kubectl get nodes -o name": "node/" + s.Name,
		"kubectl get nodes -o name":      "node/" + s.Name,
		"kelp ctr images ls -q":          scenario.WebImage,
		"kelp crictl ps":                 "coredns",
		"kelp crictl pods":               "kube-system",
		"kelp completion bash":           "kelp",
		"kelp completion zsh":            "kelp",
		"kelp completion fish":           "kelp",
		"kelp":                           "server",
		"kelp config schema":             `"clusterCIDRs"`,
		"kelp config":                    "dataDir",
		"kelp node list":                 s.Name + "  server  ready",
		"kelp node list -o name":         s.Name,
		"kelp token list -o name":        "agent",
		"kelp token list -o yaml":        "- created: ",
		"kelp certificate list -o wide":  "CN=system:admin",
		"kelp __complete node evict ''":  s.Name,
		"kelp __complete token delete a": "agent",
		"kelp args kubelet -o flags":     "--config=",
	} {
		if out := s.MustShell(t, script); !strings.Contains(out, want) {
			t.Errorf("%s did not print %q:\n%s", script, want, out)
		}
	}
	if mode := s.MustShell(t, "stat -c '%a %U' "+scenario.Kubeconfig); mode != "600 root" {
		t.Errorf("mode and owner of the kubeconfig are %s, want 600 root", mode)
	}
}

func TestStatus(t *testing.T) {
	s := scenario.SharedServer(t)
	s.MustShell(t, "kelp status --wait")
	text := s.MustShell(t, "kelp status --components")
	for _, component := range []string{"datastore", "apiserver", "controller-manager", "scheduler", "containerd", "network", "kubelet", "kube-proxy", "manifests"} {
		if !strings.Contains(text, component) {
			t.Errorf("kelp status --components does not list %s:\n%s", component, text)
		}
	}
	var parsed any
	if err := json.Unmarshal([]byte(s.MustShell(t, "kelp status -o json")), &parsed); err != nil {
		t.Errorf("kelp status -o json: %v", err)
	}
	if out := s.MustShell(t, "kelp status --watch | head -n 20"); !strings.Contains(out, s.Name) || strings.Contains(out, "\x1b") {
		t.Errorf("kelp status --watch prints into a pipe: %q", out)
	}
	if out := s.MustShell(t, `log=$(journalctl --quiet --unit=kelp --output=cat --no-pager); test -n "$log"; printf %s "$log" | grep '^{' || test $? = 1`); out != "" {
		t.Errorf("lines of the log are not formatted:\n%s", out)
	}
}

func TestCertificateList(t *testing.T) {
	s := scenario.SharedServer(t)
	text := s.MustShell(t, "kelp certificate list")
	for _, name := range []string{"server-ca", "client-ca", "apiserver", "kubelet"} {
		if !strings.Contains(text, name) {
			t.Errorf("kelp certificate list does not contain %s:\n%s", name, text)
		}
	}
	var parsed []struct {
		Name     string
		DaysLeft int
	}
	if err := json.Unmarshal([]byte(s.MustShell(t, "kelp certificate list -o json")), &parsed); err != nil || len(parsed) < 15 {
		t.Errorf("kelp certificate list -o json: %d certificates, %v", len(parsed), err)
	}
	for _, c := range parsed {
		days := 360
		if c.Name == "kubelet" || c.Name == "kubelet-serving" {
			days = 25
		}
		if c.DaysLeft < days {
			t.Errorf("the new certificate %s expires in %d days, want at least %d", c.Name, c.DaysLeft, days)
		}
	}
	s.MustShell(t, "kelp certificate check")
}

// kelp uses rotated certificates without a restart, and keeps a backup of the old ones.
func TestCertificateRotate(t *testing.T) {
	s := scenario.SharedServer(t)
	serial := func(port string) string {
		return "openssl s_client -connect 127.0.0.1:" + port + " -servername localhost </dev/null 2>/dev/null | openssl x509 -noout -serial"
	}
	process := s.PID(t)
	before := map[string]string{"6443": s.MustShell(t, serial("6443")), "10250": s.MustShell(t, serial("10250"))}
	out := s.MustShell(t, "kelp certificate rotate apiserver kubelet-serving apiserver-kubelet-client kubelet admin")
	for port, old := range before {
		hosts.Eventually(t, scenario.PodUp, "port "+port+" uses the new certificate", func(ctx context.Context) error {
			now, err := s.Shell(ctx, serial(port))
			if err == nil && strings.TrimSpace(now) == old {
				err = errors.New("it uses the old one")
			}
			return err
		})
	}
	// The API server closes connections to the kubelet that use its old certificate.
	hosts.Eventually(t, scenario.Soon, "kubectl logs works with the new certificates", func(ctx context.Context) error {
		_, err := s.Kubectl(ctx, "-n", "kube-system", "logs", "deployment/coredns", "--tail=1")
		return err
	})
	if backup := s.MustShell(t, "ls "+scenario.DataDir+"/server/tls-backups/*"); !strings.Contains(backup, "apiserver.key") {
		t.Errorf("there is no backup of the replaced certificates: %q; kelp certificate rotate printed %q", backup, out)
	}
	if now := s.PID(t); now != process {
		t.Errorf("kelp restarted: the process was %s and is %s", process, now)
	}
	if r, err := s.Exec(t.Context(), "", "sh", "-c", "kelp certificate rotate nonsense"); err != nil || r.Code != 1 || !strings.Contains(r.Stderr, "kubelet-serving") {
		t.Errorf("rotate an unknown certificate: %+v, %v; want an error with the known names", r, err)
	}
}

// kelp args lists the arguments of each component with their origin.
func TestComponentArguments(t *testing.T) {
	s := scenario.SharedServer(t)
	for component, want := range map[string]string{
		"kube-apiserver": "authorization-mode", "controller-manager": "use-service-account-credentials", "kube-scheduler": "leader-elect",
		"etcd": "data-dir", "kubelet": "config", "kube-proxy": "proxy-mode",
	} {
		if out := s.MustShell(t, "kelp args "+component); !strings.Contains(out, want) || !strings.Contains(out, "SET BY") {
			t.Errorf("kelp args %s does not list %s:\n%s", component, want, out)
		}
	}
	if out := s.MustShell(t, "kelp args --output=flags --kube-scheduler-arg=v=2 kube-scheduler"); !strings.Contains(out, "--v=2") && !strings.Contains(out, "--leader-elect=false") {
		t.Errorf("kelp args --output=flags printed %s", out)
	}
}
