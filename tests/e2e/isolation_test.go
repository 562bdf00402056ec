//go:build e2e

package e2e

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// neighbors are two pods on the same node.
const neighbors = `
apiVersion: v1
kind: Pod
metadata: {name: victim, namespace: neighbors, labels: {app: victim}}
spec:
  terminationGracePeriodSeconds: 1
  containers: [{name: web, image: ` + scenario.WebImage + `, imagePullPolicy: Never, ports: [{containerPort: 8080, hostPort: 8097}]}]
---
apiVersion: v1
kind: Pod
metadata: {name: attacker, namespace: neighbors, labels: {app: attacker}}
spec:
  terminationGracePeriodSeconds: 1
  containers: [{name: web, image: ` + scenario.WebImage + `, imagePullPolicy: Never}]
---
apiVersion: v1
kind: Service
metadata: {name: victim, namespace: neighbors}
spec:
  ipFamilyPolicy: PreferDualStack
  selector: {app: victim}
  ports: [{port: 80, targetPort: 8080}]
`

// checkPodIsolation checks that pods on the same node reach each other, and that a network policy
// also applies to them. Pods cannot bypass it with link-local or other addresses.
func checkPodIsolation(t *testing.T, s *scenario.Server) {
	s.Namespace(t, "neighbors")
	s.Apply(t, neighbors)
	s.AwaitPod(t, "neighbors", "app=attacker", scenario.PodUp)
	var addresses []netip.Addr
	for _, ip := range s.AwaitPod(t, "neighbors", "app=victim", scenario.PodUp).Status.PodIPs {
		addresses = append(addresses, netip.MustParseAddr(ip.IP))
	}
	reaches := func(ctx context.Context, pod, address string) error {
		_, err := s.Kubectl(ctx, "-n", "neighbors", "exec", pod, "--", "web", "get", "http://"+address+"/")
		return err
	}
	expect := func(pod, host, port string) {
		t.Helper()
		hosts.Eventually(t, scenario.Soon, pod+" reaches "+host+" at port "+port, func(ctx context.Context) error {
			return reaches(ctx, pod, net.JoinHostPort(host, port))
		})
	}
	for _, a := range addresses {
		expect("attacker", a.String(), "8080")
	}
	for ip := range strings.FieldsSeq(s.MustKubectl(t, "-n", "neighbors", "get", "service", "victim", "-o", "jsonpath={.spec.clusterIPs[*]}")) {
		expect("attacker", ip, "80")
		expect("victim", ip, "80")
	}
	expect("attacker", s.Address, "8097")
	scenario.AwaitPage(t, scenario.Soon, scenario.Env.Lab.Dial, "http://"+net.JoinHostPort(s.Address, "8097")+"/")

	// The policy allows one address of each IP family, which no pod has.
	var free, blocks []string
	for _, a := range addresses {
		size := a.BitLen() - 8
		last := netip.PrefixFrom(a, size).Masked().Addr().AsSlice()
		last[len(last)-1] = 250
		ip, _ := netip.AddrFromSlice(last)
		free, blocks = append(free, ip.String()), append(blocks, fmt.Sprintf("{ipBlock: {cidr: %q}}", netip.PrefixFrom(ip, ip.BitLen())))
	}
	s.Apply(t, fmt.Sprintf(`
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: tried, namespace: neighbors}
spec: {podSelector: {matchLabels: {app: victim}}, ingress: [{from: [%s]}]}
`, strings.Join(blocks, ", ")))
	for _, a := range addresses {
		hosts.Eventually(t, scenario.Soon, "the policy blocks connections to "+a.String(), func(ctx context.Context) error {
			if reaches(ctx, "attacker", net.JoinHostPort(a.String(), "8080")) == nil {
				return errors.New("it is reachable")
			}
			return nil
		})
	}
	local := strings.Fields(runInPodNetwork(t, s, "victim", "ip -6 -oneline address show dev eth0 scope link"))
	if len(local) > 3 {
		address, _, _ := strings.Cut(local[3], "/")
		if out := runInPodNetwork(t, s, "attacker", "curl -sgm 3 'http://["+address+"%eth0]:8080/' || true"); out != "" {
			t.Errorf("the link-local address of the victim is reachable: %s", out)
		}
	}
	for i, a := range addresses {
		out := runInPodNetwork(t, s, "attacker", fmt.Sprintf("ip address add %s/%d dev eth0; curl -sgm 3 --interface %[1]s http://%[3]s/ || true", free[i], a.BitLen(), net.JoinHostPort(a.String(), "8080")))
		if out != "" {
			t.Errorf("the victim is reachable for a pod that uses the address %s: %s", free[i], out)
		}
	}
}

// runInPodNetwork runs a script with the programs of the host in the network namespace of a pod.
func runInPodNetwork(t *testing.T, s *scenario.Server, pod, script string) string {
	t.Helper()
	return s.MustShell(t, fmt.Sprintf(`id=$(%s crictl ps --quiet --label io.kubernetes.pod.namespace=neighbors --label io.kubernetes.pod.name=%s)
nsenter --net --target "$(%[1]s crictl inspect --output go-template --template '{{.info.pid}}' "$id")" sh -c %[3]q`, hosts.KelpPath, pod, script))
}
