//go:build e2e

package tests

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/hosts"
)

// A server can use etcd from the start. The ports of etcd require a client certificate.
func TestServerOnEtcd(t *testing.T) {
	needHosts(t, 1)
	s := ownServer(t, specNamed("etcd"), "datastore: {kind: etcd}\n")
	disk := s.mountDisk(t, dataDir+"/server/db", "400M")
	s.start(t)
	s.awaitDeployments(t, "kube-system", 1, ready)
	s.apply(t, fmt.Sprintf(appManifest, "shop", "LoadBalancer", 8088))
	s.awaitDeployments(t, "shop", 1, podUp)
	awaitPage(t, soon, env.lab.Dial, "http://"+s.Address+":8088/")

	if lease := s.kubectl(t, "-n", "kube-system", "get", "lease", "kelp", "--ignore-not-found"); lease != "" {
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
	t.Run("etcdctl", func(t *testing.T) { s.checkEtcdctl(t, block(t, "datastore.md", "etcdctl")) })
	t.Run("on a stalled disk", func(t *testing.T) { s.checkStalledDisk(t, disk) })
	s.stopKelp(t)
	s.start(t)
	s.awaitNoProblem(t, soon, "datastore", "warning") // other tests may slow down the disk
	s.awaitDeployments(t, "shop", 1, podUp)
	t.Run("on a full disk", func(t *testing.T) { checkFullEtcdDisk(t, s) })
}

func TestEtcdctlReadsSQLite(t *testing.T) {
	sharedServer(t).checkEtcdctl(t, block(t, "datastore.md", "etcdctl-kine"))
}

// checkEtcdctl runs commands that list the keys of all pods.
func (s *server) checkEtcdctl(t *testing.T, commands string) {
	s.installPackage(t, "etcd-client")
	hosts.Eventually(t, soon, "etcdctl lists the pod of CoreDNS", func(ctx context.Context) error {
		out, err := s.Shell(ctx, commands)
		if err == nil && !strings.Contains(out, "/registry/pods/kube-system/coredns-") {
			err = fmt.Errorf("it printed %q", out)
		}
		return err
	})
}

// checkFullEtcdDisk fills the disk faster than kelp checks it, so that etcd exits. The error says
// that the disk is full, and no acknowledged write is lost.
func checkFullEtcdDisk(t *testing.T, s *server) {
	db := dataDir + "/server/db"
	s.run(t, "dd if=/dev/zero of="+db+"/filler bs=64k 2>/dev/null || true")
	acknowledged := map[string]bool{}
	for i := 0; s.run(t, "systemctl is-active kelp || true") == "active"; i++ {
		if i == 300 {
			t.Fatal("30 MB were written to a full disk")
		}
		name := fmt.Sprintf("during-%d", i)
		r, err := s.Exec(t.Context(), "", hosts.KelpPath, "kubectl", "--request-timeout=5s", "create", "configmap", "--from-literal=a="+strings.Repeat("x", 100_000), name)
		if err != nil {
			t.Fatal(err)
		}
		acknowledged[name] = r.Code == 0
	}
	s.awaitLog(t, soon, "the disk is full: free space")
	awaitPage(t, soon, env.lab.Dial, "http://"+s.Address+":8088/") // pods keep running
	s.run(t, "rm "+db+"/filler; systemctl reset-failed kelp")
	s.start(t)
	for name, written := range acknowledged {
		if written && !s.hasConfigMap(t, name) {
			t.Errorf("the write of ConfigMap %s was acknowledged, but is lost", name)
		}
	}
	s.kubectl(t, "create", "configmap", "after")
	t.Logf("kelp exited at write %d", len(acknowledged))
}
