//go:build e2e && release

package e2e

import (
	"testing"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// oldImage is imported with an earlier release.
const oldImage = "old:1"

// backUpVolumes backs up all volumes to the snapshot directory.
func backUpVolumes(t *testing.T, s *scenario.Server) {
	t.Helper()
	t.Log(s.MustShell(t, "kelp volume backup 2>&1"))
}

// checkOldVolumeBackup changes the volume on a node, and restores the backup that an earlier release made
// of it into a new claim.
func checkOldVolumeBackup(t *testing.T, s, node *scenario.Server) {
	s.MustKubectl(t, "-n", "old", "exec", "user-"+node.Name, "--", "sh", "-c", "echo newer >/data/file")
	s.MustShell(t, "kelp volume restore old/disk-"+node.Name+" --to restored")
	file := scenario.DataDir + "/storage/pvc-*_old_restored/file"
	if got := node.MustShell(t, "cat "+file+" && stat -c %u:%g "+file); got != "precious\n1000:1000" {
		t.Errorf("the restored file has the content and owner %q", got)
	}
}
