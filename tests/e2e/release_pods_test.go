//go:build e2e && release

package e2e

import (
	"testing"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// Pods with host ports and bandwidth limits keep running during an upgrade of the last release and
// its rollback. Each version deletes the pods of the other, whose shims then end.
func TestReleaseSharesPodsWithThisVersion(t *testing.T) {
	scenario.NeedHosts(t, 1)
	const installedShim = "readlink -f " + scenario.DataDir + "/bin/containerd-shim-runc-v2"
	s := lastRelease.boot(t, "shared-pods", "server", "")
	s.MustStartKelp(t)
	old := s.StartPortPod(t, "old", 8101)
	oldShim := s.MustShell(t, installedShim)
	startUnconfirmedUpgrade(t, s)
	deleted := s.StartPortPod(t, "deleted", 8102)
	kept := s.StartPortPod(t, "kept", 8103)
	shims := "2"
	if s.MustShell(t, installedShim) == oldShim {
		shims = "1" // both versions embed the same programs, so the new pods join the shim of the old one
	}
	s.AwaitOutput(t, "ps -o ppid= -C httpd | sort -u | wc -l", shims)

	s.MustShell(t, "kelp upgrade --rollback; rm -r "+hosts.KelpPath+".keep")
	deleted.Check(t)
	deleted.Delete(t)
	if out, _ := s.Upgrade(t, newKelp); out.Code != 0 {
		t.Fatalf("kelp upgrade: %+v", out)
	}
	s.MustShell(t, "nft delete table ip cni_hostport")
	old.Check(t)
	kept.Check(t)
	s.AwaitOutput(t, "kelp kubectl get pods -o jsonpath={..restartCount}", "0 0")
	old.Delete(t)
	kept.Delete(t)
	s.MustKubectl(t, "delete", "pods", "--all", "--all-namespaces", "--timeout=2m")
	const programs = "for shim in $(pgrep ^containerd-shim); do readlink /proc/$shim/exe; done"
	s.AwaitOutputWithin(t, scenario.Ready, programs, s.MustShell(t, installedShim))
}
