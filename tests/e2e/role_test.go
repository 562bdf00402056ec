//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

const notesWithVolume = `
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: notes, namespace: default}
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 1Mi}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: notes, namespace: default}
spec:
  selector: {matchLabels: {app: notes}}
  template:
    metadata: {labels: {app: notes}}
    spec:
      nodeSelector: {kubernetes.io/hostname: role-two}
      terminationGracePeriodSeconds: 1
      tolerations: [{operator: Exists, effect: NoExecute}]
      containers:
      - {name: web, image: ` + scenario.WebImage + `, imagePullPolicy: Never, volumeMounts: [{name: notes, mountPath: /data}]}
      volumes: [{name: notes, persistentVolumeClaim: {claimName: notes}}]
`

// listServerSecrets prints the files of a host that only a server may have.
const listServerSecrets = `cd ` + scenario.DataDir + `
find server -type f ! -path 'server/manifests/*' ! -path 'server/snapshots/*' ! -path 'server/images/*' ! -name '*-ca.crt'
grep -rls 'kelp1\..*\.server\.' /etc/kelp agent/*.yaml || true
ls /etc/kelp/kubeconfig.yaml /run/kelp/encryption.yaml 2>/dev/null || true`

// roleChange is a cluster of the server one and the machine two, which install.sh has set up.
type roleChange struct {
	one, two *scenario.Server
	url      string
}

// install.sh turns an agent into the second server of a cluster on SQLite, and back. The Node, the pod
// and its volume stay. After a leave without the Node, the name and the volume stay.
func TestRoleChange(t *testing.T) {
	scenario.NeedHosts(t, 2)
	c := startRoleChange(t)
	one, two := c.one, c.two
	agentToken, serverToken := one.AgentToken(t), one.MustShell(t, "kelp token create --role=server")
	const objects = `kelp kubectl get node role-two -o jsonpath='{.metadata.uid} ' && kelp kubectl get pods -l app=notes -o jsonpath='{.items[*].metadata.uid} {..containerStatuses[*].containerID}'`
	before := one.MustShell(t, objects)

	t.Run("agent without a valid server token", func(t *testing.T) {
		parts := strings.Split(serverToken, ".")
		for want, token := range map[string]string{
			"needs a server token": agentToken,
			"another cluster":      strings.Replace(serverToken, parts[1], strings.Repeat("0", len(parts[1])), 1),
			"the token is invalid": serverToken + "x",
			// Only the join finds this out, so the agent has to be restored.
			"this machine remains an agent": one.MustShell(t, "kelp token create --role=server --for=other"),
		} {
			two.CheckInstallFails(t, c.install("server", token), want)
		}
		two.AwaitOutputWithin(t, scenario.Ready, "systemctl is-enabled kelp-agent; systemctl is-active kelp-agent", "enabled\nactive")
	})

	c.change(t, "grow.md", "to-server", serverToken)
	one.AwaitVoters(t, 3*scenario.Soon, 1, 1)
	one.AwaitOutput(t, objects, before)
	two.CheckInstallFails(t, c.install("agent", agentToken), "has not left its cluster")

	c.change(t, "grow.md", "to-agent", agentToken)
	one.AwaitVoters(t, scenario.Soon, 1, 0)
	saved := two.MustShell(t, "ls "+scenario.SnapshotsDir+"/before-agent-*.zst")
	two.AwaitOutput(t, "journalctl -u kelp-agent | grep -c 'kept a snapshot.*"+saved+"'", "1")
	if _, err := one.RunInput(t.Context(), two.MustShell(t, "base64 "+saved), "sh", "-c", "base64 -d >/root/two.snapshot.zst && kelp snapshot verify /root/two.snapshot.zst"); err != nil {
		t.Errorf("the snapshot of the former server is invalid: %v", err)
	}
	one.AwaitOutput(t, objects, before)

	c.change(t, "grow.md", "to-server", serverToken)
	one.AwaitVoters(t, 3*scenario.Soon, 1, 1)
	two.MustShell(t, "kelp server leave")
	two.CheckInstallFails(t, c.install("agent", serverToken), "must not stay on an agent")
	two.MustShell(t, c.install("agent", agentToken))
	c.checkRole(t, "agent")
}

func startRoleChange(t *testing.T) roleChange {
	one := scenario.OwnServer(t, scenario.SpecNamed("role-one"), "")
	one.MustStartKelp(t)
	h, err := scenario.Env.Lab.Boot(t.Context(), hosts.Spec{Name: "role-two", Bind: map[string]string{hosts.KelpPath: scenario.Env.Binary}})
	if err != nil {
		t.Fatal(err)
	}
	c := roleChange{one: one, two: &scenario.Server{Host: h}, url: "https://" + one.Address + ":6443"}
	c.two.StopAfter(t)
	script, err := os.ReadFile("../../install.sh")
	if err == nil {
		err = h.CopyIn(t.Context(), scenario.Env.Archive, scenario.ImagesDir+"/web.tar")
	}
	if err != nil {
		t.Fatal(err)
	}
	c.two.SaveCPU(t, "agent", "")
	c.two.MustWriteFile(t, "/root/install.sh", string(script))
	c.two.MustShell(t, "ln -s "+hosts.KelpPath+" /root/kelp; "+c.install("agent", one.AgentToken(t)))
	one.Apply(t, notesWithVolume)
	one.AwaitPod(t, "default", "app=notes", 2*scenario.PodUp)
	one.MustKubectl(t, "exec", "deployment/notes", "--", "sh", "-c", "echo precious >/data/file")
	return c
}

func (c roleChange) install(role, token string) string {
	return fmt.Sprintf("cd /root; INSTALL_KELP_BIN=kelp KELP_URL=%s KELP_TOKEN=%s sh install.sh %s", c.url, token, role)
}

// change runs the commands of the documentation.
func (c roleChange) change(t *testing.T, page, block, token string) {
	t.Helper()
	c.two.RunBlock(t, page, block, scenario.Placeholders{"https://10.0.0.100:6443", c.url, "=TOKEN", "=" + token})
	c.checkRole(t, strings.TrimPrefix(block, "to-"))
}

// checkRole checks the services, the Node and the secrets of two, and that its pod has its data and is
// reachable from one.
func (c roleChange) checkRole(t *testing.T, role string) {
	t.Helper()
	service, servers := "kelp", "node/role-one\nnode/role-two"
	if role == "agent" {
		service, servers = "kelp-agent", "node/role-one"
		if left := c.two.MustShell(t, listServerSecrets); left != "" {
			t.Errorf("the agent has\n%s", left)
		}
	}
	want := service + ".service\nenabled\nactive"
	if got := c.two.MustShell(t, "ls /etc/systemd/system | grep '^kelp.*service$'; systemctl is-enabled "+service+"; systemctl is-active "+service); got != want {
		t.Errorf("the services of the %s are\n%s\nwant\n%s", role, got, want)
	}
	c.one.AwaitOutputWithin(t, scenario.Ready, "kelp kubectl get nodes -l node-role.kubernetes.io/control-plane -o name", servers)
	hosts.Eventually(t, 3*scenario.PodUp, "the pod on the "+role+" is reachable and has its data", func(ctx context.Context) error {
		out, err := c.one.Shell(ctx, `curl -sf -m 5 -o /dev/null "http://$(kelp kubectl get pods -l app=notes -o jsonpath='{.items[0].status.podIP}'):8080/" &&
			kelp kubectl exec deployment/notes -- cat /data/file`)
		if err == nil && strings.TrimSpace(out) != "precious" {
			err = fmt.Errorf("the file contains %q", out)
		}
		return err
	})
}
