//go:build e2e

package e2e

import (
	"context"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// asOpenRC runs its standard input as a script on a machine with OpenRC: in a new PID namespace,
// with a /run without systemd. Debian's OpenRC lacks a service that other distributions have.
const asOpenRC = `
for deb in /var/lib/kubelet/openrc/*.deb; do dpkg-deb --fsys-tarfile $deb | tar -x --keep-directory-symlink -C /; done
rm -r /var/lib/kubelet/openrc
printf '#!/sbin/openrc-run\nstart() { :; }\n' >/etc/init.d/localmount
chmod +x /etc/init.d/localmount
# Use the cgroup version of the machine.
test -e /sys/fs/cgroup/cgroup.controllers || echo rc_cgroup_mode=legacy >>/etc/rc.conf
cat >/root/openrc.sh
exec unshare --mount --pid --fork --mount-proc sh -euc '
	umount --recursive --lazy /run # hidden mounts would still appear in the list
	mount -t tmpfs tmpfs /run
	mount --make-rshared /
	for level in sysinit boot default; do openrc $level; done
	sh -eu /root/openrc.sh'
`

// withOpenRC installs kelp twice, kills it, waits until OpenRC has restarted it, and uninstalls it.
const withOpenRC = listLeftovers + `
what_is_left >/root/before
curl -sfL $URL/install.sh | sh - 2>&1
rc-service kelp status
rc-update show default
kelp kubectl get nodes --no-headers
curl -sfL $URL/install.sh | sh - 2>&1
old=$(pgrep -f '^[^ ]*kelp server')
kill -9 $old
until new=$(pgrep -f '^[^ ]*kelp server') && [ $new != $old ]; do sleep 0.1; done
kelp status --wait --timeout=5m >/dev/null
rc-service kelp status
kelp-uninstall.sh 2>&1
what_is_left >/root/after
diff /root/before /root/after && echo no changes left
`

const listLeftovers = `
what_is_left() {` + scenario.ListRuntimeState + `find /etc /usr/local /var/lib /var/log -xdev \( -path /var/log/journal -o -path /var/log/apt -o -path /var/lib/apt -o -path /var/lib/systemd \) -prune -o -printf '%p %l\n' | sort
}
`

// install.sh supports OpenRC like systemd.
func TestOpenRC(t *testing.T) {
	scenario.NeedHosts(t, 1)
	web, s := scenario.StartFileServer(t), scenario.BareHost(t, "openrc")
	if err := s.CopyIn(t.Context(), scenario.DownloadPackage(t, "openrc"), "/var/lib/kubelet/openrc"); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 6*scenario.Ready)
	defer cancel()
	out, err := s.RunInput(ctx, "URL="+web.URL+withOpenRC, "sh", "-euc", asOpenRC)
	if err != nil {
		t.Fatalf("%v\n%s\n%s", err, out, s.MustShell(t, "tail -n 150 /var/log/kelp.log || true"))
	}
	for _, want := range []string{"status: started", "kelp | default", s.Name + "   Ready", "nothing was changed", "status: started", "kelp is removed", "no changes left"} {
		_, rest, found := strings.Cut(out, want)
		if !found {
			t.Errorf("the rest of the output does not contain %q: %s", want, out)
		}
		out = rest
	}
}
