//go:build e2e

package e2e

import (
	"fmt"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/util/version"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// checkOtherMinorReleases pretends that other releases wrote the data, as after the upgrade of a
// package, or before the way back.
func checkOtherMinorReleases(t *testing.T, s *scenario.Server) {
	minor := int(version.MustParse(scenario.ModuleVersion("k8s.io/kubernetes")).Minor())
	wroteWith := func(minor int) {
		s.MustWriteFile(t, scenario.DataDir+"/version.json", fmt.Sprintf(`{"version":"v1.%[1]d.0+kelp1","kubernetes":"v1.%[1]d.0"}`, minor))
	}
	s.MustStopKelp(t)
	wroteWith(minor - 2)
	s.CheckError(t, "one minor release at a time", "server")
	s.CheckError(t, "one minor release at a time", "upgrade", "check-data")

	wroteWith(minor - 1)
	s.MustStartKelp(t)
	s.MustKubectl(t, "create", "configmap", "after-the-upgrade")
	s.MustStopKelp(t)
	saved := s.MustShell(t, fmt.Sprintf("grep -l v1.%d.0+kelp1 %s/server/snapshots/before-upgrade-*.json", minor-1, scenario.DataDir))

	wroteWith(minor + 1)
	s.CheckError(t, "written by the newer kelp", "server")
	s.MustShell(t, "kelp snapshot restore "+strings.TrimSuffix(saved, ".json"))
	s.MustStartKelp(t)
	if s.HasConfigMap(t, "after-the-upgrade") {
		t.Error("the snapshot was saved after the new version had started")
	}
}
