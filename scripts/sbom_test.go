package scripts

import (
	"fmt"
	"testing"

	"github.com/kelp-project/kelp/tests/need"
)

// control returns the fields of a package, with more lines at their end.
func control(name, arch, version, more string) string {
	return fmt.Sprintf("Package: %s\nArchitecture: %s\nVersion: %s\nMaintainer: none\nDescription: none\n%s\n", name, arch, version, more)
}

func TestEachArchitectureNamesItsOwnLibraries(t *testing.T) {
	need.Programs(t, "bash", "dpkg-deb", "dpkg-query")
	s := newSandbox(t, "debian-parts", "debian-urls")
	s.write("bin/go", "#!/bin/sh\necho amd64\n")
	const installed = "Status: install ok installed\n"
	s.write("dpkg/status", control("ca-certificates", "all", "2023", installed)+
		control("busybox-static", "amd64", "1:1.35", installed+"Built-Using: glibc (= 2.36-9+deb12u14)\n")+
		control("libc6-dev", "amd64", "2.36-9+deb12u15", installed)+
		control("libc6-dev-arm64-cross", "all", "2.36-8cross1", installed+"Built-Using: linux (= 6.1.4-1), glibc (= 2.36-8)\n")+
		control("libseccomp-dev", "amd64", "2.5", installed+"Multi-Arch: same\n")+
		control("libseccomp-dev", "arm64", "2.5+b1", installed+"Multi-Arch: same\n"))
	s.write("busybox/DEBIAN/control", control("busybox-static", "arm64", "1:1.35+b2", "Built-Using: glibc (= 2.36-9)"))
	s.mustRun("chmod -R 755 busybox; mkdir -p .build/arm64/download; dpkg-deb --root-owner-group --build busybox .build/arm64/download")
	for _, arch := range []string{"amd64", "arm64"} {
		s.write(".build/restic/"+arch+"/control/restic", control("restic", arch, "0.18-"+arch, ""))
		s.write(".build/restic/"+arch+"/control/libc6", control("libc6", arch, "2.41", ""))
		s.write(".build/restic/"+arch+"/built-using", "golang-x=1:0.2+ds\n")
	}

	for _, c := range []struct{ arch, want string }{
		{"amd64", "busybox-static@1:1.35 ca-certificates@2023 glibc@2.36-9%2Bdeb12u14?arch=source golang-x@1:0.2%2Bds?arch=source libc6-dev@2.36-9%2Bdeb12u15 libc6@2.41 libseccomp-dev@2.5 restic@0.18-amd64\n"},
		{"arm64", "busybox-static@1:1.35%2Bb2 ca-certificates@2023 glibc@2.36-8?arch=source glibc@2.36-9?arch=source golang-x@1:0.2%2Bds?arch=source libc6-dev-arm64-cross@2.36-8cross1 libc6@2.41 libseccomp-dev@2.5%2Bb1 restic@0.18-arm64\n"},
	} {
		if got := s.mustRun("DPKG_ADMINDIR=$PWD/dpkg scripts/debian-urls " + c.arch + " | cut -d/ -f3 | LC_ALL=C sort | xargs"); got != c.want {
			t.Errorf("the binary for %s has\n%swant\n%s", c.arch, got, c.want)
		}
	}
}
