//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// keysStatus is the output of kelp secrets-encrypt status -o json.
type keysStatus struct {
	Stage, Write, Problem string
	Keys                  []struct {
		Name    string
		Secrets int
	}
	Plain, Foreign int
	Servers        map[string]bool
}

func secretsKeys(ctx context.Context, s *scenario.Server) (st keysStatus, err error) {
	out, err := s.Run(ctx, hosts.KelpPath, "secrets-encrypt", "status", "-o", "json")
	if err == nil {
		err = json.Unmarshal([]byte(out), &st)
	}
	return st, err
}

// awaitKeys waits until all Secrets are encrypted with a key other than before, and this many
// servers have loaded it.
func awaitKeys(t *testing.T, s *scenario.Server, before string, servers int) (st keysStatus) {
	t.Helper()
	hosts.Eventually(t, 2*scenario.Soon, "all Secrets are encrypted with a key other than "+before, func(ctx context.Context) (err error) {
		if st, err = secretsKeys(ctx, s); err != nil {
			return err
		}
		n := 0
		for _, loaded := range st.Servers {
			if loaded {
				n++
			}
		}
		if st.Stage != "idle" || st.Write == before || st.Plain+st.Foreign > 0 || n != servers {
			return fmt.Errorf("%+v", st)
		}
		for _, k := range st.Keys {
			if k.Name != st.Write && k.Secrets > 0 {
				return fmt.Errorf("%+v", st)
			}
		}
		return nil
	})
	return st
}

// Secrets are encrypted in the datastore and in snapshots. The rotation of their key continues
// after kelp is killed, and snapshots from before it can be restored.
func TestSecretsAreEncrypted(t *testing.T) {
	scenario.NeedHosts(t, 1)
	s := scenario.OwnServer(t, scenario.SpecNamed("crypt"), "components: {disableAgent: true}\n")
	s.MustStartKelp(t)
	s.MustKubectl(t, "create", "secret", "generic", "hidden", "--from-literal=word="+scenario.SecretText)
	first := awaitKeys(t, s, "", 1)
	file := s.SaveSnapshot(t, "before")
	s.MustShell(t, "zstd -dq "+file+" -o /root/plain")
	s.CheckNoFileContains(t, scenario.SecretText, scenario.DataDir, "/run/kelp", "/root/plain")
	if out := s.MustShell(t, "stat -c %a /run/kelp/encryption.yaml"); out != "600" {
		t.Errorf("the encryption configuration has mode %s, want 600", out)
	}
	if r, err := s.Exec(t.Context(), "", "setpriv", "--reuid=65534", "--clear-groups", hosts.KelpPath, "secrets-encrypt", "status"); err != nil || r.Code == 0 || strings.Contains(r.Stdout, first.Write) {
		t.Errorf("a user without root can read the key names: exit status %d, %v: %s", r.Code, err, r.Stdout)
	}

	for i := range 300 {
		secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: fmt.Sprintf("s%d", i)}, StringData: map[string]string{"n": fmt.Sprint(i)}}
		if _, err := s.Client(t).CoreV1().Secrets("default").Create(t.Context(), secret, metav1.CreateOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	s.MustShell(t, hosts.KelpPath+" secrets-encrypt rotate --no-wait")
	hosts.Eventually(t, scenario.Soon, "some Secrets are re-encrypted", func(ctx context.Context) error {
		st, err := secretsKeys(ctx, s)
		if err == nil && (len(st.Keys) != 2 || st.Keys[0].Secrets == 0) {
			err = fmt.Errorf("the keys are %+v", st.Keys)
		}
		return err
	})
	if err := s.Kill9(t.Context(), "kelp"); err != nil {
		t.Fatal(err)
	}
	s.MustStartKelp(t)
	second := awaitKeys(t, s, first.Write, 1)
	s.CheckSecretText(t)
	if n := second.Keys[0].Secrets; n < 301 {
		t.Errorf("%d Secrets are encrypted, want at least 301", n)
	}

	s.MustStopKelp(t)
	s.MustShell(t, hosts.KelpPath+" snapshot restore "+file)
	s.MustStartKelp(t)
	s.CheckSecretText(t)
	if st := awaitKeys(t, s, second.Write, 1); st.Write != first.Write {
		t.Errorf("after the restore Secrets are encrypted with key %s; the snapshot's is %s", st.Write, first.Write)
	}
	if out := s.MustShell(t, hosts.KelpPath+" secrets-encrypt disable"); !strings.Contains(out, "Secrets are not encrypted") {
		t.Errorf("disable printed %q", out)
	}
	s.CheckError(t, "no key to rotate", "secrets-encrypt", "rotate")
	s.MustShell(t, hosts.KelpPath+" secrets-encrypt enable")
	awaitKeys(t, s, first.Write, 1)
	s.CheckSecretText(t)
	t.Run("a restore undoes no revocation, and asks about newer data", func(t *testing.T) { checkRestoreKnowsLaterTimes(t, s) })
	t.Run("stolen keys can be revoked", func(t *testing.T) { checkStolenKeys(t, s) })
}

// checkStolenKeys copies all keys of a server, as an attacker would, and replaces them.
func checkStolenKeys(t *testing.T, s *scenario.Server) {
	file := s.SaveSnapshot(t, "stolen")
	s.MustShell(t, "mkdir /root/stolen; cp -r "+scenario.DataDir+"/server/tls "+scenario.DataDir+"/server/token /etc/kelp/kubeconfig.yaml /root/stolen")
	const stolen = "KUBECONFIG=/root/stolen/kubeconfig.yaml " + hosts.KelpPath + " kubectl get namespaces"
	tokenWorks := func(token string) bool {
		t.Helper()
		return s.MustShell(t, "curl -sk -o /dev/null -w '%{http_code}' -H 'Authorization: Bearer "+token+"' https://127.0.0.1:6443/apis") == "200"
	}
	token := s.MustKubectl(t, "create", "token", "default")
	s.CheckError(t, "no old CA is trusted", "certificate", "rotate-ca", "--distrust-old")
	s.MustShell(t, hosts.KelpPath+" certificate rotate-ca")
	s.MustShell(t, stolen)
	if !tokenWorks(token) {
		t.Error("the rotation alone invalidated a service-account token")
	}
	s.CheckError(t, "pods may have service-account tokens of the old key", "certificate", "rotate-ca", "--distrust-old")
	if out := s.MustShell(t, hosts.KelpPath+" certificate rotate-ca --distrust-old --force"); !strings.Contains(out, "crypt") {
		t.Errorf("rotate-ca printed %q", out)
	}
	s.CheckSecretText(t)
	if tokenWorks(token) || !tokenWorks(s.MustKubectl(t, "create", "token", "default")) {
		t.Error("want service-account tokens of the new key accepted and those of the old key rejected")
	}
	if out := s.MustShell(t, stolen+" 2>&1 && echo accepted || true"); strings.Contains(out, "accepted") || !strings.Contains(out, "Unauthorized") && !strings.Contains(out, "logged in") && !strings.Contains(out, "certificate") {
		t.Errorf("the stolen certificate is not rejected: %s", out)
	}
	s.MustShell(t, "status=0; grep -qFf /root/stolen/tls/sealing.keys "+scenario.DataDir+"/server/tls/sealing.keys || status=$?; test $status = 1")

	// An attacker with the old keys could have forged a snapshot from before the rotation.
	s.MustStopKelp(t)
	s.CheckError(t, "pass the server token from the time of the snapshot", "snapshot", "restore", file)
	s.MustShell(t, hosts.KelpPath+" snapshot restore --token-file=/root/stolen/token "+file)
	s.MustStartKelp(t)
	s.CheckSecretText(t)
	hosts.Eventually(t, scenario.Soon, "the restored data is encrypted with the new keys", func(ctx context.Context) error {
		_, err := s.Shell(ctx, "cd "+scenario.DataDir+"/server/tls; test ! -e sealing-restored.keys")
		return err
	})
	s.MustShell(t, "! "+stolen)
}

// keysAreRotated rotates the key of Secrets while a server is stopped. It can read them when it has
// started again.
func (c *haCluster) keysAreRotated(t *testing.T) {
	leader := c.leader(t)
	down := c.otherServer(leader)
	leader.MustKubectl(t, "create", "secret", "generic", "hidden", "--from-literal=word="+scenario.SecretText)
	before := awaitKeys(t, leader, "", 3)
	down.MustStopKelp(t)
	if out := leader.MustShell(t, hosts.KelpPath+" secrets-encrypt rotate"); !strings.Contains(out, "are encrypted with key") {
		t.Errorf("rotate printed %q", out)
	}
	down.MustStartKelp(t)
	awaitKeys(t, down, before.Write, 3)
	for _, s := range c.servers {
		s.CheckSecretText(t)
		s.CheckNoFileContains(t, scenario.SecretText, scenario.DataDir+"/server")
	}
	c.ledger.CheckWrites(t, leader.Client(t))
}
