//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// kubectl uses the second machine as the laptop. There is no SSH between the hosts.
func (p *pagesTest) kubectl(t *testing.T) {
	one, laptop := p.one, p.two
	laptop.MustWriteFile(t, "/root/printed", one.MustShell(t, "kelp kubeconfig")+"\n")
	out := laptop.RunBlock(t, "start.md", "kubectl-laptop", scenario.Placeholders{"ssh root@10.0.0.1 kelp kubeconfig", "cat /root/printed"})
	if !strings.Contains(out, one.Name) {
		t.Errorf("kubectl get nodes on another machine prints %s", out)
	}
	if out := laptop.MustShell(t, "stat -c %a /root/.kube/kelp.yaml; grep 'server: ' /root/.kube/kelp.yaml"); !strings.HasPrefix(out, "600\n") || !strings.Contains(out, "https://"+one.Address+":6443") {
		t.Errorf("the mode of the kubeconfig and the server: %s", out)
	}
	if out := laptop.RunBlock(t, "start.md", "kubectl-contexts", nil); !strings.Contains(out, "home") || !strings.Contains(out, "coredns") {
		t.Errorf("with the context home: %s", out)
	}
	if out := one.RunBlock(t, "secure.md", "kubectl-user", nil); !strings.Contains(out, "alice") || !strings.Contains(out, "developers") {
		t.Errorf("kubectl auth whoami prints %s", out)
	}
	for permission, want := range map[string]string{"create deployments -n default": "yes", "get secrets -n kube-system": "no"} {
		if out := one.MustShell(t, "KUBECONFIG=/root/alice.yaml kelp kubectl auth can-i "+permission+" || true"); out != want {
			t.Errorf("may alice %s: %s, want %s", permission, out, want)
		}
	}
	one.RunBlock(t, "secure.md", "kubectl-revoke", nil)
	one.AwaitOutput(t, "KUBECONFIG=/root/alice.yaml kelp kubectl get pods 2>&1 | grep -o 'must be logged in' | uniq", "must be logged in")
	one.RunBlock(t, "start.md", "kubectl-address", nil)
	if out := one.MustShell(t, "grep 'server: ' /root/kelp.yaml"); !strings.Contains(out, "https://kelp.example.com:6443") {
		t.Errorf("the kubeconfig has %s", out)
	}
	one.MustShell(t, "useradd alice")
	one.RunBlock(t, "secure.md", "kubectl-group", nil)
	if out := one.MustShell(t, "cd /; HOME=/tmp setpriv --reuid=alice --regid=alice --init-groups kelp kubectl get nodes -o name; stat -c '%a %U %G' "+scenario.Kubeconfig); !strings.Contains(out, "node/"+one.Name) || !strings.HasSuffix(out, "640 root kube-admins") {
		t.Errorf("a member of the group gets %s", out)
	}
	one.MustShell(t, "rm /etc/kelp/config.yaml.d/50-*.yaml; systemctl restart kelp")
	if out := one.MustShell(t, "stat -c '%a %U %G' "+scenario.Kubeconfig); out != "600 root root" {
		t.Errorf("without the group, the kubeconfig is %s", out)
	}
}

func (p *pagesTest) volumes(t *testing.T) {
	one := p.one
	one.RunBlock(t, "applications.md", "volumes-create", nil)
	if out := one.RunBlock(t, "applications.md", "volumes-find", nil); !strings.Contains(out, scenario.DataDir+"/storage/pvc-") || !strings.Contains(out, "pages-") {
		t.Errorf("the node and the directory of the volume: %s", out)
	}
	one.MustKubectl(t, "delete", "deployment/notes", "pvc/notes")
	one.AwaitOutput(t, "kelp volume list --deleted notes -o name | wc -l", "1")
	one.RunBlock(t, "data.md", "volumes-undelete", nil)
	one.RunBlock(t, "data.md", "volumes-purge", scenario.Placeholders{"purge", "purge --yes"})
	one.MustShell(t, "kelp kubectl apply -f /root/notes.yaml && kelp kubectl rollout status deployment/notes")
	one.RunBlock(t, "applications.md", "volumes-backup", nil)
	one.MustShell(t, "kelp kubectl exec deployment/notes -- sh -c 'echo changed >/data/index.html'")
	one.RunBlock(t, "applications.md", "volumes-restore", nil)
	one.AwaitOutputWithin(t, scenario.PodUp, "kelp kubectl exec deployment/notes -- cat /data/index.html", "hello")
	one.RunBlock(t, "data.md", "volumes-retain", nil)
	kept := one.MustKubectl(t, "get", "pvc", "notes", "-o", "jsonpath={.spec.volumeName}")
	one.MustKubectl(t, "delete", "deployment/notes", "pvc/notes")
	hosts.Eventually(t, scenario.Soon, "the old volume is released and kept", func(ctx context.Context) error {
		out, err := one.Kubectl(ctx, "get", "pv", kept, "-o", "jsonpath={.status.phase}")
		if err == nil && out != "Released" {
			return fmt.Errorf("it is %s", out)
		}
		return err
	})
	one.Apply(t, "{apiVersion: storage.k8s.io/v1, kind: StorageClass, metadata: {name: replicated}, provisioner: example.test/disks}")
	one.RunBlock(t, "applications.md", "volumes-default", nil)
	const claim = "{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: other, namespace: default}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}}"
	hosts.Eventually(t, scenario.Soon, "a claim without a class gets the new default", func(ctx context.Context) error {
		class, err := one.RunInput(ctx, claim, hosts.KelpPath, "kubectl", "create", "--dry-run=server", "-f", "-", "-o", "jsonpath={.spec.storageClassName}")
		if err == nil && class != "replicated" {
			return fmt.Errorf("it gets %q", class)
		}
		return err
	})
	one.MustShell(t, "kelp kubectl delete storageclass/replicated pv/"+kept)
}
