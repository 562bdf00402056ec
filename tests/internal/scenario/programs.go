package scenario

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// BuildProgram builds a program in the directory of a module, and returns its path for Spec.Bind.
func BuildProgram(t *testing.T, dir, name, program string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	build := exec.CommandContext(t.Context(), "go", "build", "-C", dir, "-ldflags=-s -w", "-o", path, program)
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build %s: %v: %s", name, err, out)
	}
	shared, err := Env.Lab.Share(path)
	if err != nil {
		t.Fatal(err)
	}
	return shared
}

// Packaged returns the content of a file that is installed with kelp.
func Packaged(t *testing.T, name string) string {
	t.Helper()
	for _, dir := range []string{"../../packaging", "../../scripts"} {
		text, err := os.ReadFile(filepath.Join(dir, name))
		if err == nil {
			return string(text)
		}
	}
	t.Fatalf("%s is neither in packaging/ nor in scripts/", name)
	return ""
}

// DownloadPackage returns a directory with a Debian package and its missing dependencies.
func DownloadPackage(t *testing.T, name string) string {
	t.Helper()
	download := exec.CommandContext(t.Context(), "../../scripts/debs", name)
	download.Stderr = t.Output()
	dir, err := download.Output()
	if err != nil {
		t.Fatalf("download package %s: %v", name, err)
	}
	return strings.TrimSpace(string(dir))
}

// InstallPackage installs a Debian package on the host.
func (s *Server) InstallPackage(t *testing.T, name string) {
	t.Helper()
	const dir = "/var/lib/kubelet/packages"
	if err := s.CopyIn(t.Context(), DownloadPackage(t, name), dir); err != nil {
		t.Fatal(err)
	}
	s.MustShell(t, "DEBIAN_FRONTEND=noninteractive dpkg --install --no-triggers --force-unsafe-io "+dir+"/*.deb; rm -r "+dir)
}

// InstallOldestRestic puts restic 0.14 into the host's PATH, for a step that reads a backup without kelp.
func (s *Server) InstallOldestRestic(t *testing.T) {
	t.Helper()
	unpack := exec.CommandContext(t.Context(), "../../scripts/old-restic")
	unpack.Stderr = t.Output()
	program, err := unpack.Output()
	if err != nil {
		t.Fatalf("unpack restic 0.14: %v", err)
	}
	const copied = "/var/lib/kubelet/restic"
	if err := s.CopyIn(t.Context(), strings.TrimSpace(string(program)), copied); err != nil {
		t.Fatal(err)
	}
	s.MustShell(t, "install "+copied+" /usr/local/bin/restic; rm "+copied)
}
