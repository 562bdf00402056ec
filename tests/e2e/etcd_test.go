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

// A server can use etcd from the start. The ports of etcd require a client certificate.
func TestServerOnEtcd(t *testing.T) {
	scenario.NeedHosts(t, 1)
	s := scenario.OwnServer(t, scenario.SpecNamed("etcd"), "datastore: {kind: etcd}\n")
	disk := s.MountDisk(t, scenario.DataDir+"/server/db", "900M")
	s.MustStartKelp(t)
	s.AwaitDeployments(t, "kube-system", 1, scenario.Ready)
	s.Apply(t, fmt.Sprintf(scenario.AppManifest, "shop", "LoadBalancer", 8088))
	s.AwaitDeployments(t, "shop", 1, scenario.PodUp)
	scenario.AwaitPage(t, scenario.Soon, scenario.Env.Lab.Dial, "http://"+s.Address+":8088/")

	if lease := s.MustKubectl(t, "-n", "kube-system", "get", "lease", "kelp", "--ignore-not-found"); lease != "" {
		t.Errorf("a single server has a leader lease: %s", lease)
	}
	for _, port := range []string{"2379", "2380"} {
		r, err := s.Exec(t.Context(), "", "curl", "-sk", "--max-time", "5", "https://127.0.0.1:"+port+"/version")
		if err != nil || r.Code == 0 {
			t.Errorf("port %s of etcd accepts requests without a client certificate: %+v, %v", port, r, err)
		}
		if r, err = s.Exec(t.Context(), "", "curl", "-s", "--max-time", "5", "http://127.0.0.1:"+port+"/version"); err != nil || strings.Contains(r.Stdout, "etcdserver") {
			t.Errorf("port %s of etcd accepts requests without TLS: %+v, %v", port, r, err)
		}
	}
	t.Run("etcdctl", func(t *testing.T) { checkEtcdctl(t, s, scenario.Block(t, "reference/cluster.md", "etcdctl")) })
	t.Run("on a stalled disk", func(t *testing.T) { checkStalledDisk(t, s, disk) })
	s.MustShell(t, scenario.Block(t, "reference/cluster.md", "etcdctl")+"\netcdctl snapshot save /root/etcd.db\ngzip /root/etcd.db")
	s.MustKubectl(t, "-n", "shop", "delete", "deployments", "--all")
	s.MustStopKelp(t)
	s.MustShell(t, "kelp snapshot restore --yes /root/etcd.db.gz")
	s.MustStartKelp(t)
	s.AwaitNoProblem(t, scenario.Soon, "datastore", "warning") // other tests may slow down the disk
	s.AwaitDeployments(t, "shop", 1, scenario.PodUp)
	t.Run("on a nearly full disk", func(t *testing.T) { checkNearlyFullEtcdDisk(t, s) })
	t.Run("on a full disk", func(t *testing.T) { checkFullEtcdDisk(t, s) })
}

func TestEtcdctlReadsSQLite(t *testing.T) {
	checkEtcdctl(t, scenario.SharedServer(t), scenario.Block(t, "reference/cluster.md", "etcdctl-kine"))
}

// checkEtcdctl runs commands that list the keys of all pods.
func checkEtcdctl(t *testing.T, s *scenario.Server, commands string) {
	s.InstallPackage(t, "etcd-client")
	hosts.Eventually(t, scenario.Soon, "etcdctl lists the pod of CoreDNS", func(ctx context.Context) error {
		out, err := s.Shell(ctx, commands)
		if err == nil && !strings.Contains(out, "/registry/pods/kube-system/coredns-") {
			err = fmt.Errorf("it printed %q", out)
		}
		return err
	})
}

// checkNearlyFullEtcdDisk checks that kelp accepts writes again by itself, although no server can be the
// leader while it rejects them.
func checkNearlyFullEtcdDisk(t *testing.T, s *scenario.Server) {
	s.MustShell(t, "cd "+scenario.DataDir+"/server/db; fallocate -l $(($(df -m --output=avail . | tail -n 1) - 20))M filler")
	s.AwaitLog(t, scenario.Ready, "datastore disk is nearly full")
	s.AwaitOutputWithin(t, scenario.Ready, "journalctl -u kelp | sed -n '/disk is nearly full/,$p' | grep -om1 'lost leader lease'", "lost leader lease")
	freeEtcdDisk(t, s)
}

// freeEtcdDisk deletes the file that fills the disk, and waits until a write succeeds.
func freeEtcdDisk(t *testing.T, s *scenario.Server) {
	t.Helper()
	s.MustShell(t, "rm "+scenario.DataDir+"/server/db/filler")
	hosts.Eventually(t, scenario.Ready, "the datastore accepts writes", func(ctx context.Context) error {
		_, err := s.Shell(ctx, "kelp kubectl create configmap freed && kelp kubectl delete configmap freed")
		return err
	})
}

// checkFullEtcdDisk fills the disk faster than kelp checks it, so that etcd exits. The error says
// that the disk is full, and no acknowledged write is lost.
func checkFullEtcdDisk(t *testing.T, s *scenario.Server) {
	db := scenario.DataDir + "/server/db"
	// fallocate takes most of the space at once, and dd the rest.
	fill := "cd " + db + "; fallocate -l 1G filler 2>/dev/null || true; dd if=/dev/zero of=filler bs=64k oflag=append conv=notrunc 2>/dev/null || true"
	s.MustShell(t, fill)
	acknowledged := map[string]bool{}
	for i := 0; s.MustShell(t, "systemctl is-active kelp || true") == "active"; i++ {
		if i == 300 {
			t.Fatal("30 MB were written to a full disk")
		}
		name := fmt.Sprintf("during-%d", i)
		r, err := s.Exec(t.Context(), "", hosts.KelpPath, "kubectl", "--request-timeout=5s", "create", "configmap", "--from-literal=a="+strings.Repeat("x", 100_000), name)
		if err != nil {
			t.Fatal(err)
		}
		acknowledged[name] = r.Code == 0
		if strings.Contains(r.Stderr, "database space exceeded") {
			// kelp has noticed the full disk first, and keeps etcd running. Try again.
			freeEtcdDisk(t, s)
			s.MustShell(t, fill)
		}
	}
	s.AwaitLog(t, scenario.Soon, "the disk is full: free space")
	scenario.AwaitPage(t, scenario.Soon, scenario.Env.Lab.Dial, "http://"+s.Address+":8088/") // pods keep running
	s.MustShell(t, "rm "+db+"/filler; systemctl reset-failed kelp")
	s.MustStartKelp(t)
	for name, written := range acknowledged {
		if written && !s.HasConfigMap(t, name) {
			t.Errorf("the write of ConfigMap %s was acknowledged, but is lost", name)
		}
	}
	s.MustKubectl(t, "create", "configmap", "after")
	t.Logf("kelp exited at write %d", len(acknowledged))
}
