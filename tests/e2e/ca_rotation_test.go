//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

const (
	// kubeletIssuer prints the CA that signed a kubelet's client certificate.
	kubeletIssuer = `openssl x509 -noout -issuer -in ` + scenario.DataDir + `/agent/tls/kubelet.crt`
	// caKeysHash prints a hash of a server's CA keys.
	caKeysHash = "cat " + scenario.DataDir + "/server/tls/*-ca.key | sha256sum"
)

// casAreRotated replaces the CAs while a server is stopped, which gets the new ones when it starts.
// The user provides one of the CAs. A copy of the old kubeconfig, agents and pods keep working.
func (c *haCluster) casAreRotated(t *testing.T) {
	leader := c.leader(t)
	down := c.otherServer(leader)
	before := leader.MustShell(t, caKeysHash)
	leader.MustShell(t, "cp /etc/kelp/kubeconfig.yaml /root/before.yaml")
	pids := c.pids(t)
	delete(pids, nodeName(down))
	down.MustStopKelp(t)

	leader.MustShell(t, `set -e; mkdir -p /root/company; cd /root/company
openssl req -x509 -newkey rsa:2048 -nodes -days 900 -keyout client-ca.key -out client-ca.crt -subj "/CN=the company" -addext keyUsage=critical,keyCertSign,cRLSign 2>/dev/null`)
	if r, err := leader.Exec(t.Context(), "", hosts.KelpPath, "certificate", "rotate-ca", "--from=/root"); err != nil || r.Code == 0 || !strings.Contains(r.Stderr, "no CA in /root") {
		t.Errorf("a directory without CAs: status %d, %v: %s", r.Code, err, r.Stderr)
	}
	if after := leader.MustShell(t, caKeysHash); after != before {
		t.Error("the failed command changed the CAs")
	}
	out := leader.MustShell(t, hosts.KelpPath+" certificate rotate-ca --from=/root/company")
	if !strings.Contains(out, "created generation 1 of the CAs") {
		t.Errorf("rotate-ca printed %q", out)
	}
	after := leader.MustShell(t, caKeysHash)
	if after == before {
		t.Fatal("the CAs were not replaced")
	}
	leader.MustShell(t, "cmp /root/company/client-ca.key "+scenario.DataDir+"/server/tls/client-ca.key")
	down.MustStartKelp(t)
	for name, s := range c.servers {
		hosts.Eventually(t, scenario.Soon, name+" has the new CAs", func(ctx context.Context) error {
			if _, err := s.Run(ctx, hosts.KelpPath, "certificate", "check"); err != nil {
				return err
			}
			if s.MustShell(t, caKeysHash) != after {
				return errors.New("the server has other CAs")
			}
			return nil
		})
		// Clients that trust only the new CA accept the server, and so do those that trust only the
		// old one.
		s.MustShell(t, "openssl x509 -in "+scenario.DataDir+"/server/tls/server-ca.crt -out /root/newest.crt")
		s.MustKubectl(t, "--certificate-authority=/root/newest.crt", "get", "nodes")
	}
	leader.MustKubectl(t, "--kubeconfig=/root/before.yaml", "get", "nodes")
	leader.AwaitVoters(t, scenario.Soon, 3, 0)
	for name, pid := range c.pids(t) {
		if old, ran := pids[name]; ran && old != pid {
			t.Errorf("%s restarted", name)
		}
	}

	// The agent's pods keep running and can be reached.
	const namespace = "after-ca-rotation"
	leader.MakeNamespace(t, namespace)
	leader.Apply(t, fmt.Sprintf(scenario.PinnedPod, "ha-agent", namespace))
	leader.AwaitPod(t, namespace, "host=ha-agent", scenario.PodUp)
	logs := func() {
		t.Helper()
		// The API server closes connections that use its old certificate.
		hosts.Eventually(t, scenario.Soon, "logs of a pod on the agent", func(ctx context.Context) error {
			_, err := leader.Kubectl(ctx, "-n", namespace, "logs", "-l", "host=ha-agent")
			return err
		})
	}
	logs()
	hosts.Eventually(t, scenario.Soon, "the agent has a certificate of the new CA", func(ctx context.Context) error {
		issuer, err := c.agent.Run(ctx, "sh", "-c", kubeletIssuer)
		if err == nil && !strings.Contains(issuer, "the company") {
			err = errors.New(issuer)
		}
		return err
	})
	leader.CheckError(t, "pods may have service-account tokens of the old key", "certificate", "rotate-ca", "--distrust-old")
	c.agent.MustStopKelp(t)
	c.agent.MustStartKelp(t)
	leader.AwaitNode(t, "ha-agent", scenario.Ready)
	logs()
	leader.MustKubectl(t, "delete", "namespace", namespace, "--timeout=60s") // later tests count pods
	c.ledger.CheckWrites(t, leader.Client(t))
}
