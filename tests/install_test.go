//go:build e2e

package tests

import (
	"context"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/kelp-project/kelp/tests/hosts"
)

// listInstalled lists everything that kelp could leave on a host: the runtime state, files, and the
// checksums of configuration files.
const listInstalled = listRuntimeState + `
find /etc -xdev -type f -exec sha256sum {} + | sort -k2
find /etc /opt /usr/bin /usr/sbin /usr/local/bin /usr/libexec /usr/lib/systemd /var/lib /var/log /var/lib/kelp /var/lib/kubelet -xdev \
	\( -path /var/log/journal -o -path /var/log/apt -o -path /var/lib/apt -o -path /var/lib/systemd -o -path /var/lib/dpkg -o -path /var/lib/private \) -prune -o -printf '%p %l\n' | sort -u
systemctl list-unit-files --no-legend 'kelp*' 'kube*' || true
find /run /tmp -xdev -maxdepth 1 ! -name 'systemd-private-*' | sort
find /run/containerd 2>/dev/null | sort
`

// bareHost boots a host without kelp.
func bareHost(t *testing.T, name string) *server {
	t.Helper()
	h, err := env.lab.Boot(t.Context(), specNamed(name))
	if err != nil {
		t.Fatal(err)
	}
	s := &server{h}
	s.stopAfter(t)
	// The lab creates these directories.
	s.run(t, "rmdir /etc/kelp /etc/cni /opt/cni /var/lib/cni /var/log/pods /var/log/containers")
	return s
}

// checkInstallFails runs a script that must fail with the error want, and must not leave files.
func (s *server) checkInstallFails(t *testing.T, script, want string) {
	t.Helper()
	const files = "ls -A /usr/local/bin /etc/systemd/system /etc/kelp 2>&1 || true"
	before := s.run(t, files)
	r, err := s.Exec(t.Context(), "", "sh", "-c", script)
	if err != nil {
		t.Fatal(err)
	}
	if r.Code == 0 || !strings.Contains(r.Stderr, want) || !strings.Contains(r.Stderr, "nothing was changed") {
		t.Errorf("%s: exit status %d, want an error with %q, got\n%s%s", script, r.Code, want, r.Stdout, r.Stderr)
	}
	if now := s.run(t, files); now != before {
		t.Errorf("%s changed files (-before +after):\n%s", script, cmp.Diff(before, now))
	}
}

// checkUnchanged fails the test unless the host is in the same state as before.
func (s *server) checkUnchanged(t *testing.T, before, after string) {
	t.Helper()
	if diff := cmp.Diff(strings.Split(before, "\n"), strings.Split(s.run(t, listInstalled), "\n")); diff != "" {
		t.Errorf("the host has changed after %s (-before +after):\n%s", after, diff)
	}
}

// install.sh installs a server, and the command that it prints installs an agent. A second run
// changes nothing unless the settings differ. Failed installations and kelp-uninstall.sh leave no
// files.
func TestInstall(t *testing.T) {
	needHosts(t, 2)
	web := startFileServer(t)
	first, second := bareHost(t, "install-1"), bareHost(t, "install-2")
	get := "curl -sfL " + web.url + "/install.sh | "
	for _, s := range []*server{first, second} {
		// The machine that runs the tests may have these directories, which kelp-uninstall.sh
		// removes.
		s.run(t, "find /usr/libexec/kubernetes -type d -empty -delete 2>/dev/null || true")
	}
	before, beforeSecond := first.run(t, listInstalled), second.run(t, listInstalled)

	t.Run("failed installations", func(t *testing.T) { checkFailedInstalls(t, first, web, before) })

	started := time.Now()
	printed := first.run(t, get+"sh - 2>&1")
	t.Logf("from curl to ready: %s\n%s\n%s", time.Since(started).Round(time.Millisecond), printed,
		first.run(t, "journalctl --unit=kelp --no-pager --output=short-precise | grep -E 'Starting kelp|Started kelp|all components'"))
	if err := nodeReady(first.node(t)); err != nil {
		t.Errorf("install.sh is done, but the %v", err)
	}
	if !strings.Contains(printed, "kelp kubeconfig") {
		t.Error("install.sh does not print how to use kubectl on other machines")
	}
	if out := first.run(t, "systemctl is-enabled kelp; kelp kubectl get nodes -o name; ctr version >/dev/null; readlink /usr/local/bin/crictl"); out != "enabled\nnode/install-1\nkelp" {
		t.Errorf("want an enabled service, a node and links to the tools, got %s", out)
	}
	t.Run("second run", func(t *testing.T) { checkSecondInstall(t, first, web) })
	t.Run("other settings", func(t *testing.T) { checkChangedSettings(t, first, web) })
	t.Run("settings without effect", func(t *testing.T) { checkSettingsWithoutEffect(t, first, web) })
	t.Run("read-only /usr", func(t *testing.T) { checkReadOnlyUsr(t, second, web, first) })
	t.Run("agent", func(t *testing.T) { installAgent(t, first, second, web, printed) })
	t.Run("reboot", func(t *testing.T) { checkReboot(t, first) })
	t.Run("uninstall", func(t *testing.T) {
		second.run(t, "kelp-uninstall.sh")
		second.checkUnchanged(t, beforeSecond, "installing and removing an agent")
		checkUninstallKeepsFilesOfUser(t, first)
		first.checkUnchanged(t, before, "installing and removing a server")
	})
	t.Run("package", func(t *testing.T) { installPackage(t, second, web, beforeSecond) })
	t.Run("rpm", func(t *testing.T) { installRPM(t, second, web, beforeSecond) })
}

// filesOfUser puts a disk for volumes, and files and a mount of the user, into the data directory.
const filesOfUser = `set -e
cd /var/lib/kelp
mkdir -p storage '/srv/disk' '/srv/my backups' 'server/my backups'
mount --bind /srv/disk storage
mount --bind '/srv/my backups' 'server/my backups'
mkdir storage/` + someVolume + `
touch storage/` + someVolume + `/rows storage/notes bin/restic 'server/my backups/old.snapshot'
kelp snapshot save --name=last`

const someVolume = "pvc-01234567-89ab-cdef-0123-456789abcdef_shop_db"

// checkUninstallKeepsFilesOfUser declines the uninstallation on a terminal, and runs it without one.
func checkUninstallKeepsFilesOfUser(t *testing.T, s *server) {
	s.run(t, filesOfUser)
	asked := s.run(t, "echo n | script --quiet --command kelp-uninstall.sh /dev/null; systemctl is-active kelp")
	for _, want := range []string{"volume " + dataDir + "/storage/" + someVolume, "snapshot " + dataDir + "/server/snapshots/last-", "[y/N]", "nothing was changed"} {
		if !strings.Contains(asked, want) || strings.Contains(asked, "old.snapshot") {
			t.Errorf("on a terminal, want %q in\n%s", want, asked)
		}
	}
	s.run(t, "kelp-uninstall.sh")
	if got, want := s.run(t, "cd "+dataDir+" && find . -type f | sort"), "./bin/restic\n./server/my backups/old.snapshot\n./storage/notes"; got != want {
		t.Errorf("the data directory has the files\n%s\nwant\n%s", got, want)
	}
	s.run(t, "cd "+dataDir+" && umount storage 'server/my backups' && rm bin/restic && rmdir bin storage 'server/my backups' server && rm -r /srv/disk '/srv/my backups'")
}

// checkFailedInstalls runs installations that must fail and leave no files.
func checkFailedInstalls(t *testing.T, s *server, web *fileServer, before string) {
	get := "curl -sfL " + web.url + "/install.sh | "
	for want, script := range map[string]string{
		"is damaged":                          get + "INSTALL_KELP_URL=" + web.url + "/damaged busybox sh",
		"failed to download " + web.url:       get + "INSTALL_KELP_VERSION=v1.0.0 sh -",
		"does not contain a SHA-256 checksum": get + "INSTALL_KELP_URL=" + web.url + "/portal sh -",
		"unsupported architecture i686":       get + "setarch i686 sh -",
		"is not signed by the key":            "openssl ecparam -name prime256v1 -genkey | openssl ec -pubout >/run/other.pub; " + get + "INSTALL_KELP_PUBLIC_KEY=/run/other.pub sh -; status=$?; rm /run/other.pub; exit $status",
		"is not a CIDR":                       get + "KELP_CLUSTER_CIDR=10.42 sh -",
		"did you mean --node-label":           get + "sh -s - server --node-lable=a=b",
		"an agent requires KELP_URL":          get + "busybox sh -s - agent",
		"/root/kelp does not exist":           get + "INSTALL_KELP_BIN=/root/kelp sh -",
		"does not run on this":                "echo nothing >/run/kelp.bin; " + get + "INSTALL_KELP_BIN=/run/kelp.bin sh -; status=$?; rm /run/kelp.bin; exit $status",
		"cannot run on this machine yet":      "systemd-run -q --unit=holder socat TCP-LISTEN:6443,fork EXEC:cat; until socat -u OPEN:/dev/null TCP:127.0.0.1:6443; do sleep 0.1; done; " + get + "sh -; status=$?; systemctl stop holder; exit $status",
		"Failure writing output":              onFullDisk(get + "busybox sh -"),
		"No space left on device":             onFullDisk(get + "INSTALL_KELP_BIN=/usr/bin/git sh -"),
	} {
		s.checkInstallFails(t, script, want)
	}
	s.checkUnchanged(t, before, "failed installations")
}

// onFullDisk returns a script that runs another one without disk space for the program. It fails if
// a part of the program is left.
func onFullDisk(script string) string {
	return "mount -t tmpfs -o size=1m full /usr/local/bin; " + script + "; status=$?; ls -A /usr/local/bin | grep . && echo left it there >&2; umount /usr/local/bin; exit $status"
}

func checkSecondInstall(t *testing.T, s *server, web *fileServer) {
	get := "curl -sfL " + web.url + "/install.sh | "
	pid, fetched, files := s.pid(t), web.programDownloads(s), s.run(t, "find /etc /usr/local -xdev -type f -printf '%p %T@\n' | sort")
	s.run(t, "curl -sf "+web.url+"/key.pub >/run/key.pub")
	for _, shell := range []string{
		get + "sh", get + "INSTALL_KELP_CHANNEL=stable sh", get + "INSTALL_KELP_PUBLIC_KEY=/run/key.pub sh",
		// With nothing but busybox: its shell, its wget, its sha256sum.
		"mount --bind /dev/null /usr/bin/curl; mount --bind /dev/null /usr/bin/openssl; busybox wget -q -O- " + web.url + "/install.sh | busybox sh",
	} {
		out := s.run(t, shell+" 2>&1")
		if !strings.Contains(out, "nothing was changed") {
			t.Errorf("a second run with %s printed\n%s", shell, out)
		}
	}
	if now := s.pid(t); now != pid {
		t.Errorf("kelp restarted: the process was %s and is %s", pid, now)
	}
	if now := s.run(t, "umount /usr/bin/curl /usr/bin/openssl; rm /run/key.pub; find /etc /usr/local -xdev -type f -printf '%p %T@\n' | sort"); now != files {
		t.Errorf("a second run changed files (-before +after):\n%s", cmp.Diff(files, now))
	}
	if n := web.programDownloads(s) - fetched; n != 0 {
		t.Errorf("the program was downloaded %d times, although it is installed", n)
	}
}

// checkChangedSettings runs install.sh with other settings, which it prints without secrets and
// applies. A run without settings keeps them.
func checkChangedSettings(t *testing.T, s *server, web *fileServer) {
	get := "curl -sfL " + web.url + "/install.sh | "
	pid := s.pid(t)
	out := s.run(t, get+"KELP_S3_PROXY=http://me:canary-4711@192.0.2.1:3128 sh -s - server --kubelet-arg=max-pods=77 2>&1")
	for _, want := range []string{"00-install.yaml changes", "+    - max-pods=77", "(redacted)@192.0.2.1"} {
		if !strings.Contains(out, want) {
			t.Errorf("install.sh did not print %q:\n%s", want, out)
		}
	}
	if strings.Contains(out, "canary-4711") {
		t.Errorf("install.sh printed a secret:\n%s", out)
	}
	if now := s.pid(t); now == pid {
		t.Error("kelp was not restarted")
	}
	hosts.Eventually(t, soon, "the kubelet applies the new setting", func(ctx context.Context) error {
		pods, err := s.Kubectl(ctx, "get", "node", s.Name, "-o", "jsonpath={.status.capacity.pods}")
		if err == nil && pods != "77" {
			err = fmt.Errorf("the node accepts %s pods, want 77", pods)
		}
		return err
	})
	if mode := s.run(t, "stat -c %a /etc/kelp/config.yaml.d/00-install.yaml"); mode != "600" {
		t.Errorf("the settings have mode %s, want 600", mode)
	}
	s.runBlock(t, "proxies.md", "proxy", placeholders{"https://kelp.example", web.url})
	const proxy = "HTTPS_PROXY=http://proxy.example:3128"
	if out := s.run(t, "stat -c %a /etc/kelp/kelp.env; tr '\\0' '\\n' </proc/$(systemctl show -P MainPID kelp)/environ | grep PROXY"); out != "600\n"+proxy {
		t.Errorf("the mode of the environment file, and the proxy of kelp: %s", out)
	}
	if out := s.run(t, get+"sh - 2>&1"); !strings.Contains(out, "nothing was changed") {
		t.Errorf("a run without settings printed\n%s", out)
	}
}

// checkSettingsWithoutEffect runs install.sh with settings that an installed server would not use.
func checkSettingsWithoutEffect(t *testing.T, s *server, web *fileServer) {
	get, pid := "curl -sfL "+web.url+"/install.sh | ", s.pid(t)
	s.write(t, "/etc/kelp/config.yaml.d/50-own.yaml", "log-level: info\n")
	defer s.run(t, "rm /etc/kelp/config.yaml.d/50-own.yaml")
	for want, script := range map[string]string{
		"from /etc/kelp/config.yaml.d/50-own.yaml:1": get + "sh -s - --log-level=warn",
		"differs from the cluster's token":           get + "KELP_TOKEN=another sh -",
		"already belongs to a cluster":               get + "KELP_URL=https://127.0.0.1:1 KELP_TOKEN=another sh -s - server",
		"max-podz":                                   get + "sh -s - --kubelet-arg=max-podz=1",
		"KELP_RESTORE":                               get + "KELP_RESTORE=/root/a.snapshot sh -",
		"not in /opt/bin":                            get + "INSTALL_KELP_BIN_DIR=/opt/bin sh -",
	} {
		s.checkInstallFails(t, script, want)
	}
	if now := s.pid(t); now != pid {
		t.Errorf("kelp restarted: the process was %s and is %s", pid, now)
	}
}

// checkReadOnlyUsr installs an agent on a host whose /usr is read-only, and removes it again.
func checkReadOnlyUsr(t *testing.T, s *server, web *fileServer, cluster *server) {
	get := "curl -sfL " + web.url + "/install.sh | "
	s.run(t, "mount --rbind /usr /usr; mount -o remount,bind,ro /usr")
	defer s.run(t, "/opt/bin/kelp-uninstall.sh; umount --recursive --lazy /usr; rmdir /opt/bin")
	s.run(t, get+"KELP_URL=https://"+cluster.Address+":6443 KELP_TOKEN="+cluster.agentToken(t)+" KELP_NODE_NAME=read-only sh -")
	defer cluster.run(t, "kelp node evict read-only")
	cluster.awaitNode(t, "read-only", soon)
	if out := s.run(t, get+"sh - 2>&1"); !strings.Contains(out, "nothing was changed") {
		t.Errorf("a second run printed\n%s", out)
	}
}

// asSudoUser makes the following commands run like those of a user without root who can use sudo.
const asSudoUser = `
mkdir /run/user-bin
printf '#!/bin/sh\necho 1000\n' >/run/user-bin/id
printf '#!/bin/sh\nexec env -i PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin HOME=/root "$@"\n' >/run/user-bin/sudo
chmod +x /run/user-bin/*
PATH=/run/user-bin:$PATH
`

// installAgent runs the commands that the installation of the server printed.
func installAgent(t *testing.T, s, agent *server, web *fileServer, printed string) {
	if strings.Contains(printed, "kelp1.") {
		t.Errorf("install.sh printed a token:\n%s", printed)
	}
	_, commands, _ := strings.Cut(printed, "Add a worker:")
	lines := strings.SplitN(commands, "\n", 3)
	if len(lines) < 3 || !strings.Contains(lines[1], "KELP_TOKEN=TOKEN") {
		t.Fatalf("install.sh did not print how to add an agent:\n%s", printed)
	}
	token := s.run(t, lines[0])
	command := strings.Replace(lines[1], "KELP_TOKEN=TOKEN", "KELP_TOKEN="+token, 1)
	r, err := agent.Exec(t.Context(), "", "sh", "-c", "curl -sfL "+web.url+"/install.sh | KELP_URL=https://"+s.Address+":6443 KELP_TOKEN=kelp1.nonsense sh -")
	if err != nil || r.Code == 0 || !strings.Contains(r.Stderr, "kelp failed to start") || !strings.Contains(r.Stderr, "error: ") || strings.Contains(r.Stderr, "no token is configured") {
		t.Errorf("install an agent with an invalid token: %+v, %v; want the reason why it does not start", r, err)
	}
	// As a user without root, through sudo, which removes environment variables. The signature is
	// verified. Without zstd, the script uses gzip.
	agent.run(t, "mount --bind /dev/null /usr/bin/zstd; curl -sf "+web.url+"/key.pub >/run/key.pub"+asSudoUser+strings.Replace(strings.TrimSpace(command), "KELP_URL=", "INSTALL_KELP_PUBLIC_KEY=/run/key.pub KELP_URL=", 1)+"; rm -r /run/key.pub /run/user-bin; umount /usr/bin/zstd")
	s.awaitNode(t, agent.Name, soon)
	if out := agent.run(t, "grep -qF "+token+" /etc/kelp/token; grep -rlF -f /etc/kelp/token /etc; stat -c %a /etc/kelp/token; systemctl is-enabled kelp-agent"); out != "/etc/kelp/token\n600\nenabled" {
		t.Errorf("want the token only in /etc/kelp/token with mode 600 and the service enabled, got %s", out)
	}
	if out := agent.run(t, "grep -lF -f /etc/kelp/token /proc/[0-9]*/cmdline 2>/dev/null || true"); out != "" {
		t.Errorf("a process has the token on its command line: %s", out)
	}
	if out := agent.run(t, "curl -sfL "+web.url+"/install.sh | sh - 2>&1"); !strings.Contains(out, "nothing was changed") {
		t.Errorf("a second run on an agent printed\n%s", out)
	}
	r, err = agent.Exec(t.Context(), "", "sh", "-c", "curl -sfL "+web.url+"/install.sh | sh -s - server")
	if err != nil || r.Code == 0 || !strings.Contains(r.Stderr, "needs a server token") {
		t.Errorf("install a server on an agent, with its token: %+v, %v; want an error", r, err)
	}
}

// checkReboot reboots the host. Its pod runs again.
func checkReboot(t *testing.T, s *server) {
	if err := s.CopyIn(t.Context(), env.archive, imagesDir+"/web.tar"); err != nil {
		t.Fatal(err)
	}
	s.apply(t, fmt.Sprintf(pinnedPod, s.Name, "default"))
	pod := s.awaitPodNamed(t, "default", "on-"+s.Name, podUp)
	if err := s.Reboot(t.Context()); err != nil {
		t.Fatal(err)
	}
	hosts.Eventually(t, podUp, "the pod was restarted once and is ready", func(ctx context.Context) error {
		out, err := s.Kubectl(ctx, "get", "pod", pod.Name, "-o", "jsonpath={.metadata.uid} {.status.containerStatuses[0].restartCount} {.status.containerStatuses[0].ready}")
		if err == nil && out != string(pod.UID)+" 1 true" {
			return fmt.Errorf("it is %s", out)
		}
		return err
	})
}

// installPackage installs, starts and purges the .deb.
func installPackage(t *testing.T, s *server, web *fileServer, before string) {
	s.run(t, "curl -sf "+web.url+"/kelp-"+runtime.GOARCH+".deb >/run/kelp.deb; dpkg -i /run/kelp.deb; rm /run/kelp.deb")
	if out := s.run(t, "systemctl is-enabled kelp; systemctl is-active kelp || true; systemctl is-enabled kelp-agent || true"); out != "enabled\ninactive\ndisabled" {
		t.Errorf("after dpkg -i, the states of the services are %s", out)
	}
	s.run(t, "systemctl start kelp; kelp status --wait >/dev/null; kelp kubectl get nodes")
	r, err := s.Exec(t.Context(), "", "sh", "-c", "curl -sfL "+web.url+"/install.sh | sh -")
	if err != nil || r.Code == 0 || !strings.Contains(r.Stderr, "already installed as a package") {
		t.Errorf("run install.sh with the package installed: %+v, %v; want an error", r, err)
	}
	s.run(t, "dpkg --remove kelp; test -d /var/lib/kelp/server; test -f /etc/kelp/config.yaml; dpkg --purge kelp")
	s.checkUnchanged(t, before, "installing and purging the package")
}

// rpmFiles are the files in the .rpm. The flag c marks configuration files, and n those that an
// upgrade does not replace.
const rpmFiles = `drwxr-xr-x root:root /etc/kelp
-rw------- root:root /etc/kelp/config.yaml cn
-rwxr-xr-x root:root /usr/bin/kelp
-rwxr-xr-x root:root /usr/bin/kelp-killall.sh
-rw-r--r-- root:root /usr/lib/systemd/system/kelp-agent.service
-rw-r--r-- root:root /usr/lib/systemd/system/kelp.service
drwxr-xr-x root:root /usr/share/doc/kelp
-rw-r--r-- root:root /usr/share/doc/kelp/copyright`

// installRPM inspects, installs, upgrades and removes the .rpm. Its scripts run without the tools
// of Debian.
func installRPM(t *testing.T, s *server, web *fileServer, before string) {
	s.run(t, "curl -sf "+web.url+"/kelp-"+runtime.GOARCH+".rpm >/run/kelp.rpm; mkdir /run/rpm; mount --bind /dev/null /usr/bin/deb-systemd-helper")
	if got := s.run(t, `rpm -qp --qf '[%{FILEMODES:perms} %{FILEUSERNAME}:%{FILEGROUPNAME} %{FILENAMES} %{FILEFLAGS:fflags}\n]' /run/kelp.rpm | sed 's/ $//'`); got != rpmFiles {
		t.Errorf("the files in the .rpm differ (-want +got): %s", cmp.Diff(rpmFiles, got))
	}
	if needs := s.run(t, "rpm -qp --requires /run/kelp.rpm | grep -v ^rpmlib | sort | xargs"); needs != "iproute kmod nftables util-linux" {
		t.Errorf("the .rpm depends on %s", needs)
	}
	const rpm = "rpm --dbpath=/run/rpm --force-debian --nodeps "
	const state = "systemctl is-enabled kelp || true; systemctl is-active kelp || true; systemctl is-enabled kelp-agent || true; readlink /usr/bin/ctr; kelp --version | head -n1 | cut -d' ' -f2"
	want := "enabled\ninactive\ndisabled\nkelp\n" + web.version
	if out := s.run(t, rpm+"-i /run/kelp.rpm"); !strings.Contains(out, "systemctl start kelp") {
		t.Errorf("rpm -i printed %s", out)
	}
	if got := s.run(t, state); got != want {
		t.Errorf("after rpm -i, the state is %q, want %q", got, want)
	}
	s.run(t, "systemctl disable --quiet kelp; "+rpm+"-U --force /run/kelp.rpm")
	if got := s.run(t, state); got != strings.Replace(want, "enabled", "disabled", 1) {
		t.Errorf("after an upgrade, the state is %q", got)
	}
	s.run(t, rpm+"-e kelp; test ! -e /usr/share/doc/kelp; umount /usr/bin/deb-systemd-helper; rm -r /run/kelp.rpm /run/rpm")
	s.checkUnchanged(t, before, "installing and removing the .rpm")
}
