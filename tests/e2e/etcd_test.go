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
	t.Run("on a full disk", func(t *testing.T) { checkHostFillsDisk(t, s, scenario.DataDir+"/server/db", func() {}) })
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
