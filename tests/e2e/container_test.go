//go:build e2e

package e2e

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// podmanSettings suit a test host: its root is an overlay, its network is the default one of podman,
// and it may not raise limits.
const podmanSettings = `
printf '%s\n' '[storage]' 'driver = "overlay"' 'graphroot = "/var/lib/kubelet/podman"' 'runroot = "/run/podman"' >/etc/containers/storage.conf
printf '%s\n' '[network]' 'default_subnet = "10.99.0.0/24"' '[containers]' "default_ulimits = [\"nofile=$(ulimit -Hn)\", \"nproc=4096\"]" >/etc/containers/containers.conf
rm -f /etc/cni/net.d/*podman*
`

// containerPod needs the mount program of the image for its subPath.
const containerPod = `
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Mi}}}
---
apiVersion: v1
kind: Pod
metadata: {name: once}
spec:
  restartPolicy: OnFailure
  containers:
  - name: main
    image: kelp.local/busybox:v1.35.0
    command: [wget, -O, /data/page, "http://demo.default.svc.cluster.local"]
    volumeMounts: [{name: data, mountPath: /data, subPath: pages}]
  volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
`

// The documented commands give a cluster in a container, and a kubeconfig for the host.
func TestContainerImage(t *testing.T) {
	scenario.NeedHosts(t, 1)
	files := scenario.StartFullFileServer(t)
	s := scenario.BareHost(t, "podman")
	s.InstallPackage(t, "podman")
	s.InstallPackage(t, "runc") // test hosts do not see the crun of the machine
	s.MustShell(t, podmanSettings+"cd /root; curl -sf --create-dirs -o dist/kelp-amd64.oci.tar "+files.URL+"/kelp-amd64.oci.tar")
	s.RunBlock(t, "start.md", "container", nil)
	s.MustShell(t, "podman cp kelp:/usr/local/bin/kelp /root/kubectl")
	const kubectl = "/root/kubectl --kubeconfig=/root/kelp.yaml "
	awaitSite := func() {
		t.Helper()
		s.AwaitOutputWithin(t, 2*time.Minute, "curl -sf --max-time 5 http://127.0.0.1:8080", "<h1>Hello from kelp</h1>")
	}

	site, err := os.ReadFile("../../examples/site.yaml")
	if err != nil {
		t.Fatal(err)
	}
	s.MustWriteFile(t, "/root/site.yaml", string(site))
	s.MustShell(t, kubectl+"create -f /root/site.yaml")
	awaitSite()

	s.MustWriteFile(t, "/root/pod.yaml", containerPod)
	s.MustShell(t, kubectl+"create -f /root/pod.yaml")
	s.MustShell(t, kubectl+"wait --timeout=5m --for=jsonpath={.status.phase}=Succeeded pod/once; "+kubectl+"delete pod/once")

	// A shim is an orphan, and must not remain as a zombie.
	shim := s.MustShell(t, "pgrep --oldest ^containerd-shim")
	s.MustShell(t, "kill -KILL "+shim)
	s.AwaitOutput(t, "test ! -e /proc/"+shim, "")

	if status := s.MustShell(t, "podman stop --time=60 kelp >/dev/null; podman wait kelp"); status != "0" {
		t.Errorf("the container stopped with status %s", status)
	}
	s.MustShell(t, "podman start kelp")
	awaitSite()
	s.MustShell(t, kubectl+"get pvc/data")

	s.RunBlock(t, "start.md", "container-remove", nil)
	if left := s.MustShell(t, "podman volume ls --quiet; pgrep --list-name 'kelp|httpd' || true"); left != "" {
		t.Errorf("the container has left: %s", left)
	}
	if out := s.MustShell(t, "podman run --rm localhost/kelp 2>&1 || echo failed"); !strings.Contains(out, "privileged") || !strings.HasSuffix(out, "failed") {
		t.Errorf("without privileges, the container does not fail with that reason:\n%s", out)
	}
}
