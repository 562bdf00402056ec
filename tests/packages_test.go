//go:build e2e

package tests

import (
	"os/exec"
	"strings"
	"testing"
)

// downloadPackage returns a directory with a Debian package and its missing dependencies.
func downloadPackage(t *testing.T, name string) string {
	t.Helper()
	download := exec.CommandContext(t.Context(), "../scripts/debs", name)
	download.Stderr = t.Output()
	dir, err := download.Output()
	if err != nil {
		t.Fatalf("download package %s: %v", name, err)
	}
	return strings.TrimSpace(string(dir))
}

// installPackage installs a Debian package on the host.
func (s *server) installPackage(t *testing.T, name string) {
	t.Helper()
	const dir = "/var/lib/kubelet/packages"
	if err := s.CopyIn(t.Context(), downloadPackage(t, name), dir); err != nil {
		t.Fatal(err)
	}
	s.run(t, "DEBIAN_FRONTEND=noninteractive dpkg --install --no-triggers --force-unsafe-io "+dir+"/*.deb; rm -r "+dir)
}
