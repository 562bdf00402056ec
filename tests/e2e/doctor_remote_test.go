//go:build e2e

package e2e

import (
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// laptopUser runs kelp without root on a machine that has only the binary and kubeconfigs.
type laptopUser struct {
	*scenario.Server
	kubeconfig string
}

// expect runs a command, checks its exit status and parts of its output, and returns that.
func (u laptopUser) expect(t *testing.T, line string, status int, parts ...string) string {
	t.Helper()
	r, err := u.Exec(t.Context(), "", strings.Fields("setpriv --reuid=65534 --regid=65534 --clear-groups env KUBECONFIG="+u.kubeconfig+" "+hosts.KelpPath+" "+line)...)
	if err != nil {
		t.Fatal(err)
	}
	out := r.Stdout + r.Stderr
	if r.Code != status {
		t.Errorf("kelp %s with %s: exit status %d, want %d: %s", line, u.kubeconfig, r.Code, status, out)
	}
	expectIn(t, out, parts...)
	return out
}

func TestCommandsWithKubeconfig(t *testing.T) {
	scenario.FullOnly(t)
	s := scenario.SharedServer(t)
	h, err := scenario.Env.Lab.Boot(t.Context(), hosts.Spec{Name: "remote-user", Bind: map[string]string{hosts.KelpPath: scenario.Env.Binary}})
	if err != nil {
		t.Fatal(err)
	}
	laptop, node := &scenario.Server{Host: h}, s.Node(t).Name
	laptop.StopAfter(t)
	as := func(name, script string) laptopUser {
		laptop.MustWriteFile(t, "/tmp/"+name, s.MustShell(t, script))
		laptop.MustShell(t, "chown 65534 /tmp/"+name)
		return laptopUser{laptop, "/tmp/" + name}
	}
	for _, namespace := range []string{"remote-own", "remote-other"} {
		s.MustKubectl(t, "-n", s.Namespace(t, namespace), "create", "deployment", "web", "--image=example.test/No/web:1")
		s.AwaitDiagnosis(t, scenario.PodUp, "problem", "pod "+namespace+"/web")
	}

	admin := as("admin", "kelp kubeconfig")
	admin.expect(t, "status --wait --components", 0, "output of server "+node, "apiserver", "SQLite")
	admin.expect(t, "doctor", 3, "remote-other/web", "datastore")
	admin.expect(t, "status --wait -o yaml", 0, "ready: true")
	admin.expect(t, "etcd members", 1, "uses SQLite")
	admin.expect(t, "token create", 1, "use sudo")
	admin.expect(t, "doctor --bundle /tmp/b.tar.gz", 1, "use sudo")
	for _, line := range []string{"ingress list", "image list", "snapshot list", "volume list --deleted -n a", "secrets-encrypt status"} {
		admin.expect(t, line, 0, "output of server")
	}
	for _, line := range []string{"node ls -o name", "token list -o json", "certs list -o name"} {
		admin.expect(t, line, 0, s.MustShell(t, "kelp "+line))
	}
	expectIn(t, laptop.MustShell(t, "export KUBECONFIG=/tmp/admin\n"+scenario.Block(t, "troubleshoot.md", "remote")), node)
	s.MustShell(t, "KUBECONFIG=/missing kelp status --wait") // root on a server needs none

	s.MustKubectl(t, "-n", "remote-own", "create", "rolebinding", "alice", "--clusterrole=view", "--user=alice")
	alice := as("alice", "export KUBECONFIG=/tmp/alice; kelp kubeconfig --user alice >/tmp/alice; kelp kubectl config set-context --current --namespace=remote-own >&2; cat /tmp/alice")
	seen := alice.expect(t, "doctor", 3, "pod remote-own/web", "cannot list nodes") + alice.expect(t, "status", 1, "1 not ready: ", "not allowed")
	if strings.Contains(seen, "remote-other") || strings.Contains(seen, "good") {
		t.Errorf("the viewer of one namespace sees:\n%s", seen)
	}
	alice.expect(t, "node list", 1, "not allowed")
	kubelet := as("kubelet", "kelp kubectl config view --flatten --kubeconfig $(find "+scenario.DataDir+" -maxdepth 3 -path '*kubeconfig*' -name 'kubelet*') | sed s/127.0.0.1/"+s.Address+"/")
	kubelet.expect(t, "node list", 0, node, "only the objects")
	kubelet.expect(t, "status", 1, "not checked")
	kubelet.expect(t, "token list", 1, "not allowed")

	s.RunBlock(t, "troubleshoot.md", "remote-role", nil)
	defer s.MustKubectl(t, "delete", "clusterrole,clusterrolebinding", "kelp-status")
	s.AwaitOutput(t, "kelp kubectl auth can-i post /v1-kelp/commands/status --as alice", "yes")
	alice.expect(t, "status --wait", 0, "SQLite")
	alice.expect(t, "token list", 1, "not allowed")
}
