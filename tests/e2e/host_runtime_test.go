//go:build e2e

package e2e

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// hostContainerd starts a containerd at the usual paths. It borrows kelp's runc and shim.
const hostContainerd = `
cp -L /var/lib/kelp/bin/runc /var/lib/kelp/bin/containerd-shim-runc-v2 /var/lib/kelp/host/
cat >/root/containerd.toml <<EOF
version = 3
root = "/var/lib/kelp/host/root"
[plugins."io.containerd.cri.v1.images".pinned_images]
sandbox = "kelp.local/pause:v1.0.0"
[plugins."io.containerd.cri.v1.runtime"]
restrict_oom_score_adj = true
EOF
ln -s /var/lib/kelp/host/containerd /usr/local/bin/
systemd-run -q --unit=containerd -p Type=notify -p Delegate=yes -p KillMode=process -E PATH=/var/lib/kelp/host:$PATH \
	containerd --config=/root/containerd.toml
`

const hostRuntimeClient = `
apiVersion: v1
kind: Pod
metadata: {name: client, namespace: shop}
spec:
  containers: [{name: client, image: "kelp.local/busybox:v1.35.0", command: [sleep, "3600"]}]
`

const denyShop = `
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: deny, namespace: shop}
spec: {podSelector: {}}
`

// A containerd that is installed after kelp takes over the usual socket. The node switches to it and
// back, but never while the other runtime has its pods.
func TestNodeSwitchesToTheRuntimeOfTheHostAndBack(t *testing.T) {
	scenario.NeedHosts(t, 1)
	const (
		visit    = "kelp kubectl -n shop exec client -- timeout 5 wget -q -O /dev/null http://web:8088/ 2>&1 | grep -o 'No route to host'"
		served   = "kelp kubectl -n shop exec client -- timeout 5 wget -q -O /dev/null http://web:8088/ && echo served"
		usual    = "kelp crictl -r unix:///run/containerd/containerd.sock "
		clients  = usual + "ps -q --name client >/tmp/ids; wc -l </tmp/ids"
		refusals = "kelp check | grep -c 'still has the pods of this node'"
	)
	s := scenario.OwnServer(t, scenario.SpecNamed("runtime"), "")
	s.MustWriteFile(t, "/usr/local/bin/kelp-killall.sh", scenario.Packaged(t, "kelp-killall.sh"))
	s.MustShell(t, "chmod +x /usr/local/bin/kelp-killall.sh; mkdir /var/lib/kelp/host")
	copyContainerd(t, s, "/var/lib/kelp/host/containerd")
	s.MustStartKelp(t)
	s.Apply(t, fmt.Sprintf(scenario.AppManifest, "shop", "ClusterIP", 8088))
	s.AwaitDeployments(t, "shop", 1, scenario.PodUp)
	s.Apply(t, hostRuntimeClient)
	s.AwaitOutputWithin(t, scenario.PodUp, clients, "1")
	s.MustShell(t, "ls -L /run/nri/nri.sock /etc/cni/net.d/10-kelp.conflist /opt/cni/bin/kelp-ptp /run/netns/cni-*")

	s.MustShell(t, hostContainerd)
	s.AwaitOutput(t, clients, "0")
	s.AwaitOutputWithin(t, scenario.PodUp, served, "served")

	switchTo := func(config, wantClients string) {
		s.MustStopKelp(t)
		s.MustWriteFile(t, scenario.ConfigFile, config)
		s.AwaitOutput(t, refusals, "1")
		s.MustShell(t, "kelp-killall.sh")
		s.AwaitOutput(t, usual+"pods -q; ip netns; pgrep -x pause || echo none", "none")
		s.MustStartKelp(t)
		s.AwaitOutputWithin(t, scenario.PodUp, served, "served")
		s.AwaitOutput(t, clients, wantClients)
	}
	switchTo("container-runtime-endpoint: unix:///run/containerd/containerd.sock\n", "1")
	s.MustShell(t, "test ! -e /run/kelp/containerd/containerd.sock; systemctl restart containerd; kelp status --wait")
	s.AwaitOutput(t, `kelp kubectl get --raw /api/v1/nodes/runtime/proxy/metrics/cadvisor | grep -o 'container="client"' | sort -u`, `container="client"`)
	s.MustWriteFile(t, "/etc/kelp/registries.yaml", "mirrors: {}\n")
	out, _ := s.Kelp(t, "check")
	for _, want := range []string{"need the embedded containerd: kelp image import", "ignores /etc/kelp/registries.yaml"} {
		if !strings.Contains(out, want) {
			t.Errorf("kelp check does not say %q:\n%s", want, out)
		}
	}
	s.MustShell(t, "kelp image import "+scenario.ImagesDir+"/web.tar --name example.test/web:1 2>&1 | grep 'cannot get imported images: runtime'")
	// As with a flag of the service, the command does not see the setting.
	s.AwaitOutput(t, "echo {} >/tmp/none.yaml; KELP_CONFIG=/tmp/none.yaml kelp check | grep -c 'of the host responds'", "1")
	s.Apply(t, denyShop)
	s.AwaitOutput(t, visit, "No route to host")
	s.MustShell(t, "kelp kubectl -n shop delete networkpolicy deny")
	switchTo("{}\n", "0")
}

// copyContainerd builds containerd. Unlike BuildProgram it keeps cgo, so that kelp's build cache serves.
func copyContainerd(t *testing.T, s *scenario.Server, to string) {
	t.Helper()
	program := filepath.Join(t.TempDir(), "containerd")
	build := exec.CommandContext(t.Context(), "go", "build", "-ldflags=-s -w", "-o", program, "github.com/containerd/containerd/v2/cmd/containerd")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build containerd: %v: %s", err, out)
	}
	if err := s.CopyIn(t.Context(), program, to); err != nil {
		t.Fatal(err)
	}
}
