//go:build e2e

package e2e

import (
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// fastClock renews a Lease as the kubelet of a node would whose clock is five minutes ahead.
const fastClock = `while sleep 8; do
kelp kubectl apply --server-side --validate=false -f - <<END
apiVersion: coordination.k8s.io/v1
kind: Lease
metadata: {name: fast, namespace: kube-node-lease}
spec: {renewTime: "$(date -u -d +5min +%FT%T.000000Z)"}
END
done
`

const sendRedirects = "/proc/sys/net/ipv4/conf/all/send_redirects"

// kelp outlives the services of the host, and reports the changes that it cannot follow. If it stops
// responding, the watchdog of its unit restarts it. A pod notices none of that.
func TestServicesOfTheHostAndWatchdog(t *testing.T) {
	scenario.NeedHosts(t, 1)
	s := scenario.OwnServer(t, scenario.SpecNamed("services"), "disable: [helm, metrics-server, coredns]\n")
	s.MustShell(t, "sed -i s/^Restart=no/Restart=always/ /etc/systemd/system/kelp.service; systemctl daemon-reload") // as packaged
	s.MustStartKelp(t)
	s.MustKubectl(t, "run", "web", "--image="+scenario.WebImage)
	s.AwaitPodNamed(t, "default", "web", scenario.Ready)
	kelp := s.PID(t)
	web := s.MustShell(t, webProcesses)
	s.MustWriteFile(t, "/root/fast-clock", fastClock)
	s.MustShell(t, "systemd-run --quiet --unit=fast-clock --property=StandardOutput=null sh /root/fast-clock")

	s.MustShell(t, "systemctl stop systemd-journald; systemctl start systemd-journald")
	s.MustShell(t, "systemctl restart dbus; systemctl restart systemd-logind")
	s.MustShell(t, "echo NO_PROXY=example.test >>/etc/kelp/kelp.env")
	s.MustShell(t, "echo 1 >"+sendRedirects)
	s.AwaitLog(t, scenario.Ready, "change of the host needs a restart")
	s.AwaitOutput(t, "systemd-inhibit --list --no-legend | grep -c kubelet", "1")
	s.AwaitDiagnosis(t, scenario.Ready, "warning", "/etc/kelp/kelp.env have changed")
	const restartRequired = "kelp status | grep 'restart required' | wc -l"
	s.AwaitOutput(t, restartRequired, "1")
	s.MustShell(t, "systemd-id128 new >/root/id; mount --bind /root/id /etc/machine-id")
	s.MustShell(t, "mount --make-private /; ln -s /bin/true /usr/local/bin/criu")
	s.AwaitOutputWithin(t, 2*scenario.Ready, "kelp status --components | grep -c 'needs restart: .*machine ID, mount propagation, program for checkpoints'", "1")
	s.MustShell(t, "umount /etc/machine-id") // journalctl finds the log by it
	s.AwaitOutputWithin(t, 2*scenario.Ready, "cat "+sendRedirects, "0")
	s.AwaitDiagnosis(t, 4*time.Minute, "warning", "clocks differ", "fast is", "ahead")
	s.MustShell(t, "systemctl stop --no-block fast-clock")
	if now := s.PID(t); now != kelp {
		t.Fatalf("kelp was the process %s, and is %s", kelp, now)
	}

	s.MustShell(t, "kill -STOP "+kelp)
	s.AwaitLog(t, 4*time.Minute, "Failed with result 'watchdog'")
	s.AwaitOutputWithin(t, 2*scenario.Ready, "systemctl is-active kelp", "active")
	s.AwaitLog(t, scenario.Soon, "goroutine 1 ")
	s.AwaitNode(t, "services", scenario.Ready)
	s.AwaitOutput(t, restartRequired, "0")
	s.AwaitOutput(t, webProcesses, web)
}
