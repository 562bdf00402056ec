//go:build e2e

package e2e

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// listInstalled lists everything that kelp could leave on a host: the runtime state, files, and the
// checksums of configuration files.
const listInstalled = scenario.ListRuntimeState + `
find /etc -xdev -type f -exec sha256sum {} + | sort -k2
find /etc /opt /usr/bin /usr/sbin /usr/local/bin /usr/libexec /usr/lib/systemd /var/lib /var/log /var/lib/kelp /var/lib/kubelet -xdev \
	\( -path /var/log/journal -o -path /var/log/apt -o -path /var/lib/apt -o -path /var/lib/systemd -o -path /var/lib/dpkg -o -path /var/lib/private \) -prune -o -printf '%p %l\n' | sort -u
systemctl list-unit-files --no-legend 'kelp*' 'kube*' || true
find /run /tmp -xdev -maxdepth 1 ! -name 'systemd-private-*' | sort
find /run/containerd 2>/dev/null | sort
`

// removePluginDirs removes directories that the machine that runs the tests may have, and that an
// uninstallation removes.
const removePluginDirs = "find /usr/libexec/kubernetes -type d -empty -delete 2>/dev/null || true"

// checkUnchanged fails the test unless the host is in the same state as before.
func checkUnchanged(t *testing.T, s *scenario.Server, before, after string) {
	t.Helper()
	if diff := cmp.Diff(strings.Split(before, "\n"), strings.Split(s.MustShell(t, listInstalled), "\n")); diff != "" {
		t.Errorf("the host has changed after %s (-before +after):\n%s", after, diff)
	}
}

// install.sh installs a server, and the command that it prints installs an agent. A second run
// changes nothing unless the settings differ. Failed installations and kelp-uninstall.sh leave no
// files.
func TestInstall(t *testing.T) {
	scenario.NeedHosts(t, 2)
	web := scenario.StartFileServer(t)
	first, second := scenario.BareHost(t, "install-1"), scenario.BareHost(t, "install-2")
	get := "curl -sfL " + web.URL + "/install.sh | "
	for _, s := range []*scenario.Server{first, second} {
		s.MustShell(t, removePluginDirs)
	}
	before, beforeSecond := first.MustShell(t, listInstalled), second.MustShell(t, listInstalled)

	t.Run("failed installations", func(t *testing.T) { checkFailedInstalls(t, first, web, before) })

	started := time.Now()
	printed := first.MustShell(t, get+"sh - 2>&1")
	t.Logf("from curl to ready: %s\n%s\n%s", time.Since(started).Round(time.Millisecond), printed,
		first.MustShell(t, "journalctl --unit=kelp --no-pager --output=short-precise | grep -E 'Starting kelp|Started kelp|all components'"))
	if err := scenario.NodeReady(first.Node(t)); err != nil {
		t.Errorf("install.sh is done, but the %v", err)
	}
	if !strings.Contains(printed, "kelp kubeconfig") {
		t.Error("install.sh does not print how to use kubectl on other machines")
	}
	if out := first.MustShell(t, "systemctl is-enabled kelp; kelp kubectl get nodes -o name; ctr version >/dev/null; readlink /usr/local/bin/crictl"); out != "enabled\nnode/install-1\nkelp" {
		t.Errorf("want an enabled service, a node and links to the tools, got %s", out)
	}
	t.Run("second run", func(t *testing.T) { checkSecondInstall(t, first, web) })
	t.Run("other settings", func(t *testing.T) {
		scenario.FullOnly(t)
		checkChangedSettings(t, first, web)
	})
	t.Run("settings without effect", func(t *testing.T) {
		scenario.FullOnly(t)
		checkSettingsWithoutEffect(t, first, web)
	})
	t.Run("read-only /usr", func(t *testing.T) {
		scenario.FullOnly(t)
		checkReadOnlyUsr(t, second, web, first)
	})
	t.Run("agent", func(t *testing.T) { installAgent(t, first, second, web, printed) })
	t.Run("reboot", func(t *testing.T) { checkReboot(t, first) })
	t.Run("uninstall", func(t *testing.T) {
		second.MustShell(t, "kelp-uninstall.sh")
		checkUnchanged(t, second, beforeSecond, "installing and removing an agent")
		checkUninstallKeepsFilesOfUser(t, first)
		checkUnchanged(t, first, before, "installing and removing a server")
	})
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

// checkUninstallKeepsFilesOfUser declines the uninstallation on a terminal. Without one, it needs --yes.
func checkUninstallKeepsFilesOfUser(t *testing.T, s *scenario.Server) {
	s.MustShell(t, filesOfUser)
	asked := s.MustShell(t, "echo n | script --quiet --command kelp-uninstall.sh /dev/null; systemctl is-active kelp")
	for _, want := range []string{"volume " + scenario.DataDir + "/storage/" + someVolume, "snapshot " + scenario.DataDir + "/server/snapshots/last-", "[y/N]", "nothing was changed"} {
		if !strings.Contains(asked, want) || strings.Contains(asked, "old.snapshot") {
			t.Errorf("on a terminal, want %q in\n%s", want, asked)
		}
	}
	expectIn(t, s.MustShell(t, "if kelp-uninstall.sh 2>&1; then exit 1; fi; systemctl is-active kelp"), "pass --yes")
	s.MustShell(t, "kelp-uninstall.sh --yes")
	if got, want := s.MustShell(t, "cd "+scenario.DataDir+" && find . -type f | sort"), "./bin/restic\n./server/my backups/old.snapshot\n./storage/notes"; got != want {
		t.Errorf("the data directory has the files\n%s\nwant\n%s", got, want)
	}
	s.MustShell(t, "cd "+scenario.DataDir+" && umount storage 'server/my backups' && rm bin/restic && rmdir bin storage 'server/my backups' server && rm -r /srv/disk '/srv/my backups'")
}

// checkFailedInstalls runs installations that must fail and leave no files.
func checkFailedInstalls(t *testing.T, s *scenario.Server, web *scenario.FileServer, before string) {
	get := "curl -sfL " + web.URL + "/install.sh | "
	for want, script := range map[string]string{
		"is damaged":                          get + "INSTALL_KELP_URL=" + web.URL + "/damaged busybox sh",
		"failed to download " + web.URL:       get + "INSTALL_KELP_VERSION=v1.0.0 sh -",
		"does not contain a SHA-256 checksum": get + "INSTALL_KELP_URL=" + web.URL + "/portal sh -",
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
		s.CheckInstallFails(t, script, want)
	}
	// The warning about a web server is printed, too. The holder of the API's port ends the installation early.
	const holders = "for port in 80 6443; do systemd-run -q --unit=holder-$port socat TCP-LISTEN:$port,reuseaddr,fork EXEC:cat; until ss -ltnH | grep -q \":$port \"; do sleep 0.1; done; done; "
	s.CheckInstallFails(t, holders+get+"sh -; status=$?; systemctl stop holder-80 holder-6443; exit $status", "uses port 80, so kelp's gateway cannot serve sites")
	checkUnchanged(t, s, before, "failed installations")
}

// onFullDisk returns a script that runs another one without disk space for the program. It fails if
// a part of the program is left.
func onFullDisk(script string) string {
	return "mount -t tmpfs -o size=1m full /usr/local/bin; " + script + "; status=$?; ls -A /usr/local/bin | grep . && echo left it there >&2; umount /usr/local/bin; exit $status"
}

func checkSecondInstall(t *testing.T, s *scenario.Server, web *scenario.FileServer) {
	get := "curl -sfL " + web.URL + "/install.sh | "
	pid, fetched, files := s.PID(t), web.ProgramDownloads(s), s.MustShell(t, "find /etc /usr/local -xdev -type f -printf '%p %T@\n' | sort")
	s.MustShell(t, "curl -sf "+web.URL+"/key.pub >/run/key.pub")
	for _, shell := range []string{
		get + "sh", get + "INSTALL_KELP_CHANNEL=stable sh", get + "INSTALL_KELP_PUBLIC_KEY=/run/key.pub sh",
		// With nothing but busybox: its shell, its wget, its sha256sum.
		"mount --bind /dev/null /usr/bin/curl; mount --bind /dev/null /usr/bin/openssl; busybox wget -q -O- " + web.URL + "/install.sh | busybox sh",
	} {
		out := s.MustShell(t, shell+" 2>&1")
		if !strings.Contains(out, "nothing was changed") {
			t.Errorf("a second run with %s printed\n%s", shell, out)
		}
	}
	if now := s.PID(t); now != pid {
		t.Errorf("kelp restarted: the process was %s and is %s", pid, now)
	}
	if now := s.MustShell(t, "umount /usr/bin/curl /usr/bin/openssl; rm /run/key.pub; find /etc /usr/local -xdev -type f -printf '%p %T@\n' | sort"); now != files {
		t.Errorf("a second run changed files (-before +after):\n%s", cmp.Diff(files, now))
	}
	if n := web.ProgramDownloads(s) - fetched; n != 0 {
		t.Errorf("the program was downloaded %d times, although it is installed", n)
	}
}

// checkChangedSettings runs install.sh with other settings, which it prints without secrets and
// applies. A run without settings keeps them.
func checkChangedSettings(t *testing.T, s *scenario.Server, web *scenario.FileServer) {
	get := "curl -sfL " + web.URL + "/install.sh | "
	pid := s.PID(t)
	out := s.MustShell(t, get+"KELP_S3_PROXY=http://me:canary-4711@192.0.2.1:3128 sh -s - server --kubelet-arg=max-pods=77 2>&1")
	for _, want := range []string{"00-install.yaml changes", "+    - max-pods=77", "(redacted)@192.0.2.1"} {
		if !strings.Contains(out, want) {
			t.Errorf("install.sh did not print %q:\n%s", want, out)
		}
	}
	if strings.Contains(out, "canary-4711") {
		t.Errorf("install.sh printed a secret:\n%s", out)
	}
	if now := s.PID(t); now == pid {
		t.Error("kelp was not restarted")
	}
	hosts.Eventually(t, scenario.Soon, "the kubelet applies the new setting", func(ctx context.Context) error {
		pods, err := s.Kubectl(ctx, "get", "node", s.Name, "-o", "jsonpath={.status.capacity.pods}")
		if err == nil && pods != "77" {
			err = fmt.Errorf("the node accepts %s pods, want 77", pods)
		}
		return err
	})
	if mode := s.MustShell(t, "stat -c %a /etc/kelp/config.yaml.d/00-install.yaml"); mode != "600" {
		t.Errorf("the settings have mode %s, want 600", mode)
	}
	s.RunBlock(t, "start.md", "proxy", scenario.Placeholders{"https://kelp.example", web.URL})
	const proxy = "HTTPS_PROXY=http://proxy.example:3128"
	if out := s.MustShell(t, "stat -c %a /etc/kelp/kelp.env; tr '\\0' '\\n' </proc/$(systemctl show -P MainPID kelp)/environ | grep PROXY"); out != "600\n"+proxy {
		t.Errorf("the mode of the environment file, and the proxy of kelp: %s", out)
	}
	if out := s.MustShell(t, get+"sh - 2>&1"); !strings.Contains(out, "nothing was changed") {
		t.Errorf("a run without settings printed\n%s", out)
	}
}

// checkSettingsWithoutEffect runs install.sh with settings that an installed server would not use.
func checkSettingsWithoutEffect(t *testing.T, s *scenario.Server, web *scenario.FileServer) {
	get, pid := "curl -sfL "+web.URL+"/install.sh | ", s.PID(t)
	s.MustWriteFile(t, "/etc/kelp/config.yaml.d/50-own.yaml", "log-level: info\n")
	defer s.MustShell(t, "rm /etc/kelp/config.yaml.d/50-own.yaml")
	for want, script := range map[string]string{
		"from /etc/kelp/config.yaml.d/50-own.yaml:1": get + "sh -s - --log-level=warn",
		"differs from the cluster's token":           get + "KELP_TOKEN=another sh -",
		"already belongs to a cluster":               get + "KELP_URL=https://127.0.0.1:1 KELP_TOKEN=another sh -s - server",
		"max-podz":                                   get + "sh -s - --kubelet-arg=max-podz=1",
		"KELP_RESTORE":                               get + "KELP_RESTORE=/root/a.snapshot sh -",
		"not in /opt/bin":                            get + "INSTALL_KELP_BIN_DIR=/opt/bin sh -",
	} {
		s.CheckInstallFails(t, script, want)
	}
	if now := s.PID(t); now != pid {
		t.Errorf("kelp restarted: the process was %s and is %s", pid, now)
	}
}

// checkReadOnlyUsr installs an agent on a host whose /usr is read-only, and removes it again.
func checkReadOnlyUsr(t *testing.T, s *scenario.Server, web *scenario.FileServer, cluster *scenario.Server) {
	get := "curl -sfL " + web.URL + "/install.sh | "
	s.MustShell(t, "mount --rbind /usr /usr; mount -o remount,bind,ro /usr")
	defer s.MustShell(t, "/opt/bin/kelp-uninstall.sh; umount --recursive --lazy /usr; rmdir /opt/bin")
	s.MustShell(t, get+"KELP_URL=https://"+cluster.Address+":6443 KELP_TOKEN="+cluster.AgentToken(t)+" KELP_NODE_NAME=read-only sh -")
	defer cluster.MustShell(t, "kelp node evict read-only")
	cluster.AwaitNode(t, "read-only", scenario.Soon)
	if out := s.MustShell(t, get+"sh - 2>&1"); !strings.Contains(out, "nothing was changed") {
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
func installAgent(t *testing.T, s, agent *scenario.Server, web *scenario.FileServer, printed string) {
	if strings.Contains(printed, "kelp1.") {
		t.Errorf("install.sh printed a token:\n%s", printed)
	}
	_, commands, _ := strings.Cut(printed, "Add a worker:")
	lines := strings.SplitN(commands, "\n", 3)
	if len(lines) < 3 || !strings.Contains(lines[1], "KELP_TOKEN=TOKEN") {
		t.Fatalf("install.sh did not print how to add an agent:\n%s", printed)
	}
	token := s.MustShell(t, lines[0])
	command := strings.Replace(lines[1], "KELP_TOKEN=TOKEN", "KELP_TOKEN="+token, 1)
	r, err := agent.Exec(t.Context(), "", "sh", "-c", "curl -sfL "+web.URL+"/install.sh | KELP_URL=https://"+s.Address+":6443 KELP_TOKEN=kelp1.nonsense sh -")
	if err != nil || r.Code == 0 || !strings.Contains(r.Stderr, "kelp failed to start") || !strings.Contains(r.Stderr, "error: ") || strings.Contains(r.Stderr, "no token is configured") {
		t.Errorf("install an agent with an invalid token: %+v, %v; want the reason why it does not start", r, err)
	}
	// As a user without root, through sudo, which removes environment variables. The signature is
	// verified. Without zstd, the script uses gzip.
	agent.MustShell(t, "mount --bind /dev/null /usr/bin/zstd; curl -sf "+web.URL+"/key.pub >/run/key.pub"+asSudoUser+strings.Replace(strings.TrimSpace(command), "KELP_URL=", "INSTALL_KELP_PUBLIC_KEY=/run/key.pub KELP_URL=", 1)+"; rm -r /run/key.pub /run/user-bin; umount /usr/bin/zstd")
	s.AwaitNode(t, agent.Name, scenario.Soon)
	if out := agent.MustShell(t, "grep -qF "+token+" /etc/kelp/token; grep -rlF -f /etc/kelp/token /etc; stat -c %a /etc/kelp/token; systemctl is-enabled kelp-agent"); out != "/etc/kelp/token\n600\nenabled" {
		t.Errorf("want the token only in /etc/kelp/token with mode 600 and the service enabled, got %s", out)
	}
	if out := agent.MustShell(t, "test -s /etc/kelp/token; grep -lF -f /etc/kelp/token /proc/[0-9]*/cmdline 2>/dev/null || true"); out != "" {
		t.Errorf("a process has the token on its command line: %s", out)
	}
	if out := agent.MustShell(t, "curl -sfL "+web.URL+"/install.sh | sh - 2>&1"); !strings.Contains(out, "nothing was changed") {
		t.Errorf("a second run on an agent printed\n%s", out)
	}
	r, err = agent.Exec(t.Context(), "", "sh", "-c", "curl -sfL "+web.URL+"/install.sh | sh -s - server")
	if err != nil || r.Code == 0 || !strings.Contains(r.Stderr, "needs a server token") {
		t.Errorf("install a server on an agent, with its token: %+v, %v; want an error", r, err)
	}
}

// checkReboot reboots the host. Its pod runs again.
func checkReboot(t *testing.T, s *scenario.Server) {
	if err := s.CopyIn(t.Context(), scenario.Env.Archive, scenario.ImagesDir+"/web.tar"); err != nil {
		t.Fatal(err)
	}
	s.Apply(t, fmt.Sprintf(scenario.PinnedPod, s.Name, "default"))
	pod := s.AwaitPodNamed(t, "default", "on-"+s.Name, scenario.PodUp)
	if err := s.Reboot(t.Context()); err != nil {
		t.Fatal(err)
	}
	hosts.Eventually(t, scenario.PodUp, "the pod was restarted once and is ready", func(ctx context.Context) error {
		out, err := s.Kubectl(ctx, "get", "pod", pod.Name, "-o", "jsonpath={.metadata.uid} {.status.containerStatuses[0].restartCount} {.status.containerStatuses[0].ready}")
		if err == nil && out != string(pod.UID)+" 1 true" {
			return fmt.Errorf("it is %s", out)
		}
		return err
	})
}
