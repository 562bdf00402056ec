//go:build e2e

package e2e

import (
	"runtime"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// The packages install kelp, and leave no files when they are removed.
func TestInstallPackages(t *testing.T) {
	scenario.NeedHosts(t, 1)
	web := scenario.StartFullFileServer(t)
	s := scenario.BareHost(t, "packages")
	s.MustShell(t, removePluginDirs)
	before := s.MustShell(t, listInstalled)
	t.Run("deb", func(t *testing.T) { installPackage(t, s, web, before) })
	t.Run("rpm", func(t *testing.T) { installRPM(t, s, web, before) })
}

// installPackage installs, starts and purges the .deb.
func installPackage(t *testing.T, s *scenario.Server, web *scenario.FileServer, before string) {
	s.MustShell(t, "curl -sf "+web.URL+"/kelp-"+runtime.GOARCH+".deb >/run/kelp.deb; dpkg -i /run/kelp.deb; rm /run/kelp.deb")
	if out := s.MustShell(t, "systemctl is-enabled kelp; systemctl is-active kelp || true; systemctl is-enabled kelp-agent || true"); out != "enabled\ninactive\ndisabled" {
		t.Errorf("after dpkg -i, the states of the services are %s", out)
	}
	s.MustShell(t, "systemctl start kelp; kelp status --wait >/dev/null; kelp kubectl get nodes")
	r, err := s.Exec(t.Context(), "", "sh", "-c", "curl -sfL "+web.URL+"/install.sh | sh -")
	if err != nil || r.Code == 0 || !strings.Contains(r.Stderr, "already installed as a package") {
		t.Errorf("run install.sh with the package installed: %+v, %v; want an error", r, err)
	}
	s.MustShell(t, "dpkg --remove kelp; test -d /var/lib/kelp/server; test -f /etc/kelp/config.yaml; dpkg --purge kelp")
	checkUnchanged(t, s, before, "installing and purging the package")
}

// rpmFiles are the files in the .rpm. The flag c marks configuration files, and n those that an
// upgrade does not replace.
const rpmFiles = `drwxr-xr-x root:root /etc/kelp
-rw------- root:root /etc/kelp/config.yaml cn
drwxr-xr-x root:root /etc/needrestart
drwxr-xr-x root:root /etc/needrestart/conf.d
-rw-r--r-- root:root /etc/needrestart/conf.d/kelp.conf cn
-rwxr-xr-x root:root /usr/bin/kelp
-rwxr-xr-x root:root /usr/bin/kelp-killall.sh
-rw-r--r-- root:root /usr/lib/systemd/system/kelp-agent.service
-rw-r--r-- root:root /usr/lib/systemd/system/kelp.service
drwxr-xr-x root:root /usr/share/doc/kelp
-rw-r--r-- root:root /usr/share/doc/kelp/copyright`

// installRPM inspects, installs, upgrades and removes the .rpm. Its scripts run without the tools
// of Debian.
func installRPM(t *testing.T, s *scenario.Server, web *scenario.FileServer, before string) {
	s.MustShell(t, "curl -sf "+web.URL+"/kelp-"+runtime.GOARCH+".rpm >/run/kelp.rpm; mkdir /run/rpm; mount --bind /dev/null /usr/bin/deb-systemd-helper")
	if got := s.MustShell(t, `rpm -qp --qf '[%{FILEMODES:perms} %{FILEUSERNAME}:%{FILEGROUPNAME} %{FILENAMES} %{FILEFLAGS:fflags}\n]' /run/kelp.rpm | sed 's/ $//'`); got != rpmFiles {
		t.Errorf("the files in the .rpm differ (-want +got): %s", cmp.Diff(rpmFiles, got))
	}
	if needs := s.MustShell(t, "rpm -qp --requires /run/kelp.rpm | grep -v ^rpmlib | sort | xargs"); needs != "iproute kmod nftables util-linux" {
		t.Errorf("the .rpm depends on %s", needs)
	}
	const rpm = "rpm --dbpath=/run/rpm --force-debian --nodeps "
	const state = "systemctl is-enabled kelp || true; systemctl is-active kelp || true; systemctl is-enabled kelp-agent || true; readlink /usr/bin/ctr; kelp --version | head -n1 | cut -d' ' -f2"
	want := "enabled\ninactive\ndisabled\nkelp\n" + web.Version
	if out := s.MustShell(t, rpm+"-i /run/kelp.rpm"); !strings.Contains(out, "systemctl enable --now kelp\n") {
		t.Errorf("rpm -i printed %s", out)
	}
	if got := s.MustShell(t, state); got != want {
		t.Errorf("after rpm -i, the state is %q, want %q", got, want)
	}
	s.MustShell(t, "systemctl disable --quiet kelp; "+rpm+"-U --force /run/kelp.rpm")
	if got := s.MustShell(t, state); got != strings.Replace(want, "enabled", "disabled", 1) {
		t.Errorf("after an upgrade, the state is %q", got)
	}
	s.MustShell(t, rpm+"-e kelp; test ! -e /usr/share/doc/kelp; umount /usr/bin/deb-systemd-helper; rm -r /run/kelp.rpm /run/rpm")
	checkUnchanged(t, s, before, "installing and removing the .rpm")
}
