//go:build e2e

package tests

import (
	"fmt"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/util/version"
)

// checkOtherMinorReleases pretends that other releases wrote the data, as after the upgrade of a
// package, or before the way back.
func checkOtherMinorReleases(t *testing.T, s *server) {
	minor := int(version.MustParse(moduleVersion("k8s.io/kubernetes")).Minor())
	wroteWith := func(minor int) {
		s.write(t, dataDir+"/version.json", fmt.Sprintf(`{"version":"v1.%[1]d.0+kelp1","kubernetes":"v1.%[1]d.0"}`, minor))
	}
	s.stopKelp(t)
	wroteWith(minor - 2)
	s.checkError(t, "one minor release at a time", "server")
	s.checkError(t, "one minor release at a time", "upgrade", "check-data")

	wroteWith(minor - 1)
	s.start(t)
	s.kubectl(t, "create", "configmap", "after-the-upgrade")
	s.stopKelp(t)
	saved := s.run(t, fmt.Sprintf("grep -l v1.%d.0+kelp1 %s/server/snapshots/before-upgrade-*.json", minor-1, dataDir))

	wroteWith(minor + 1)
	s.checkError(t, "written by the newer kelp", "server")
	s.run(t, "kelp snapshot restore "+strings.TrimSuffix(saved, ".json"))
	s.start(t)
	if s.hasConfigMap(t, "after-the-upgrade") {
		t.Error("the snapshot was saved after the new version had started")
	}
}
