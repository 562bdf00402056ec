//go:build e2e

package e2e

import (
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// makePackage builds a package with a service that its installation starts, like those of Debian.
const makePackage = `
mkdir -p /root/package/DEBIAN /root/package/lib/systemd/system
cat >/root/package/DEBIAN/control <<'END'
Package: kelp-test-service
Version: 1
Architecture: all
Maintainer: tests <root@localhost>
Description: starts a service
END
cat >/root/package/lib/systemd/system/kelp-test.service <<'END'
[Service]
ExecStart=sleep infinity
[Install]
WantedBy=multi-user.target
END
cat >/root/package/DEBIAN/postinst <<'END'
#!/bin/sh
set -e
deb-systemd-helper enable kelp-test.service
systemctl daemon-reload
deb-systemd-invoke start kelp-test.service || true
END
chmod 755 /root/package/DEBIAN/postinst
dpkg-deb --build --root-owner-group /root/package /root/package.deb
`

// fakeTools stand in for the tools that need a package mirror: no package is installed, and apt-get
// installs the one above.
const fakeTools = `
mkdir -p /root/tools
printf '#!/bin/sh\n' >/root/tools/dpkg-query
cat >/root/tools/apt-get <<'END'
#!/bin/sh
[ "$1" != install ] || { echo "$*" >/root/installed; dpkg -i /root/package.deb; }
END
cat >/root/tools/apt-cache <<'END'
#!/bin/sh
printf '%s:\n  Candidate: 1\n' "$@"
END
chmod +x /root/tools/*
`

// make run and make test install no databases, and the services of what the tests need do not run.
func TestDependenciesStartNoServices(t *testing.T) {
	scenario.NeedHosts(t, 1)
	s := scenario.BareHost(t, "deps")
	for _, name := range []string{"deps", "progress"} {
		s.MustWriteFile(t, "/root/kelp/scripts/"+name, scenario.Packaged(t, name))
	}
	for _, name := range []string{"debian-sources", "toolchain"} {
		s.MustWriteFile(t, "/root/kelp/scripts/"+name, "#!/bin/sh\n")
	}
	const state = "systemctl is-active kelp-test || true; systemctl is-enabled kelp-test || true"
	s.MustShell(t, "rm -f /usr/sbin/policy-rc.d; chmod +x /root/kelp/scripts/*"+makePackage+fakeTools+"dpkg -i /root/package.deb")
	if out := s.MustShell(t, state); out != "active\nenabled" {
		t.Fatalf("the service of the test's package is %s", out)
	}
	s.MustShell(t, "systemctl disable --now kelp-test; dpkg --purge kelp-test-service; find /var/lib/systemd -name 'kelp-test*' -delete")

	s.MustShell(t, "PATH=/root/tools:$PATH /root/kelp/scripts/deps build run test scenarios")
	if out := s.MustShell(t, state+"; ls /usr/sbin/policy-rc.d 2>/dev/null || true"); out != "inactive\ndisabled" {
		t.Errorf("after the installation, the service is %s", out)
	}
	if out := s.MustShell(t, "cat /root/installed"); !strings.Contains(out, "mariadb-server") {
		t.Errorf("the packages for tests are %s", out)
	}
	for _, c := range []struct{ groups, unwanted string }{
		{"build run", "mariadb postgresql haproxy qemu systemd-container"},
		{"test", "mariadb postgresql qemu mmdebstrap rpm"},
	} {
		out := s.MustShell(t, "PATH=/root/tools:$PATH /root/kelp/scripts/deps "+c.groups+"; cat /root/installed")
		for name := range strings.FieldsSeq(c.unwanted) {
			if strings.Contains(out, name) {
				t.Errorf("the groups %s install %s: %s", c.groups, name, out)
			}
		}
	}
}
