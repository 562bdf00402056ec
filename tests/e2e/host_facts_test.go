//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/node/images/imageref"
	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// vpnPod forwards packets in its own network namespace, as VPN gateways and routers do.
const vpnPod = `
apiVersion: v1
kind: Pod
metadata: {name: vpn}
spec:
  terminationGracePeriodSeconds: 1
  securityContext:
    sysctls: [{name: net.ipv4.ip_forward, value: "1"}, {name: net.ipv6.conf.all.forwarding, value: "1"}]
  containers: [{name: c, image: "kelp.local/busybox:v1.35.0", command: [sleep, "1000"]}]
`

const zonedJob = `
apiVersion: batch/v1
kind: CronJob
metadata: {name: nightly}
spec:
  schedule: "0 3 * * *"
  timeZone: Asia/Kolkata
  jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: "kelp.local/busybox:v1.35.0"}]}}}}
`

// resolverPod is a DNS server outside the cluster DNS that knows one name.
const resolverPod = `apiVersion: v1
kind: ConfigMap
metadata: {name: resolver}
data:
  Corefile: |
    . {
      hosts {
        192.0.2.7 shop.example
      }
    }
---
apiVersion: v1
kind: Pod
metadata: {name: resolver}
spec:
  containers: [{name: c, image: "` + imageref.CoreDNS + `", args: [-conf, /conf/Corefile], volumeMounts: [{name: conf, mountPath: /conf}]}]
  volumes: [{name: conf, configMap: {name: resolver}}]
`

// A host without zone data runs CronJobs with a time zone, and it gets other DNS servers, another
// name and another address. The node stays the same, with its pods.
func TestHostChanges(t *testing.T) {
	scenario.NeedHosts(t, 1)
	s := scenario.OwnServer(t, scenario.SpecNamed("facts"), "")
	s.MustShell(t, "mkdir -p /usr/share/zoneinfo; mount -t tmpfs none /usr/share/zoneinfo")
	s.MustStartKelp(t)
	s.Apply(t, zonedJob)
	s.Apply(t, vpnPod)
	pod := s.AwaitPodNamed(t, "default", "vpn", scenario.PodUp)
	if out := s.MustKubectl(t, "exec", "vpn", "--", "cat", "/proc/sys/net/ipv4/ip_forward", "/proc/sys/net/ipv6/conf/all/forwarding"); out != "1\n1" {
		t.Errorf("the pod forwards %q", out)
	}

	s.RunBlock(t, "reference/install.md", "check", nil)

	t.Run("DNS servers", func(t *testing.T) {
		s.Apply(t, resolverPod)
		s.AwaitDeployments(t, "kube-system", 1, scenario.Ready)
		resolver := s.AwaitPodNamed(t, "default", "resolver", scenario.PodUp)
		defer s.MustKubectl(t, "delete", "pod", "resolver", "--now", "--wait=false")
		const instance = "jsonpath={.items[*].status.containerStatuses[0].containerID}"
		before := s.MustKubectl(t, "-n", "kube-system", "get", "pods", "-l", "k8s-app=kube-dns", "-o", instance)
		s.MustWriteFile(t, "/etc/resolv.conf", "nameserver 127.0.0.1\nnameserver "+resolver.Status.PodIP+"\n")
		hosts.Eventually(t, scenario.Ready, "pods resolve outside names", func(ctx context.Context) error {
			out, err := s.Kubectl(ctx, "exec", "vpn", "--", "nslookup", "-type=a", "shop.example.")
			if err == nil && !strings.Contains(out, "192.0.2.7") {
				err = errors.New(out)
			}
			return err
		})
		if now := s.MustKubectl(t, "-n", "kube-system", "get", "pods", "-l", "k8s-app=kube-dns", "-o", instance); now != before {
			t.Errorf("CoreDNS was restarted: it was %s and is %s", before, now)
		}
	})
	t.Run("coredns-custom", func(t *testing.T) { // after the signal for the new DNS servers
		s.MustKubectl(t, "-n", "kube-system", "create", "configmap", "coredns-custom",
			"--from-literal=lan.server=home.test:53 {\nhosts {\n192.0.2.5 nas.home.test\n}\n}", "--from-literal=typo.override=cahce 5")
		defer s.MustKubectl(t, "-n", "kube-system", "delete", "configmap", "coredns-custom")
		// The annotation makes the kubelet update the files at once.
		s.MustKubectl(t, "-n", "kube-system", "annotate", "pods", "-l", "k8s-app=kube-dns", "test=custom")
		s.AwaitName(t, 2*scenario.Ready, "nas.home.test", "192.0.2.5")
		hosts.Eventually(t, scenario.Ready, "kelp status names the rejected key", func(ctx context.Context) error {
			r, err := s.Exec(ctx, "", hosts.KelpPath, "status", "-o", "json")
			if err == nil && !strings.Contains(r.Stdout, "key typo.override of the ConfigMap kube-system/coredns-custom") {
				err = errors.New(r.Stdout + r.Stderr)
			}
			return err
		})
		s.MustKubectl(t, "-n", "kube-system", "delete", "pods", "-l", "k8s-app=kube-dns")
		s.AwaitName(t, scenario.Ready, "nas.home.test", "192.0.2.5")
	})
	t.Run("name", func(t *testing.T) {
		s.MustStopKelp(t)
		s.MustShell(t, "echo renamed >/etc/hostname; hostname renamed")
		s.MustStartKelp(t)
		if node := s.Node(t); node.Name != "facts" { // which is the only one
			t.Errorf("the node is %s", node.Name)
		}
		hosts.Eventually(t, scenario.Soon, "kelp status shows the new name", func(ctx context.Context) error {
			r, err := s.Exec(ctx, "", hosts.KelpPath, "status")
			if err == nil && !strings.Contains(r.Stdout, "renamed; the node keeps the name") {
				err = errors.New(r.Stdout + r.Stderr)
			}
			return err
		})
		s.CheckError(t, "cannot rename node facts to other", "check", "--node-name=other")
	})
	t.Run("address", func(t *testing.T) {
		const address = "10.88.0.250" // no other host of the lab gets that far
		s.MustShell(t, "ip addr add "+address+"/24 dev host0; ip addr del "+s.Address+"/24 dev host0; ip addr replace "+address+"/24 dev host0; ip route replace default via "+hosts.Gateway)
		hosts.Eventually(t, 3*time.Minute, "the node has the new address", func(ctx context.Context) error {
			out, err := s.Kubectl(ctx, "get", "node", "facts", "-o", `jsonpath={.status.addresses[?(@.type=="InternalIP")].address} {.status.conditions[?(@.type=="Ready")].status}`)
			if err == nil && out != address+" True" {
				err = fmt.Errorf("it has %s", out)
			}
			return err
		})
	})
	if after := s.AwaitPodNamed(t, "default", "vpn", scenario.PodUp); scenario.PodIdentity(after) != scenario.PodIdentity(pod) {
		t.Errorf("the pod was %s, is %s", scenario.PodIdentity(pod), scenario.PodIdentity(after))
	}
}
