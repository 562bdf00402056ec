//go:build e2e

package e2e

import (
	"fmt"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

func TestAdviceOfDoctorMendsNetwork(t *testing.T) {
	scenario.NeedHosts(t, 2)
	scenario.CheckAdvice(t)
	s := scenario.OwnServer(t, scenario.SpecNamed("narrow"), `
network: {clusterCIDRs: [10.42.0.0/23]}
components: {disable: [gateway-api]}
gateway: {acme: {email: admin@example.com, server: "https://127.0.0.1:14000/dir"}}
`)
	s.MustStartKelp(t)
	t.Run("dns", func(t *testing.T) { mendDNS(t, s) })
	t.Run("certificate", func(t *testing.T) { orderCertificateAgain(t, s) })

	// A machine that is gone has the last pod CIDR.
	s.Apply(t, "{apiVersion: v1, kind: Node, metadata: {name: gone}}")
	s.MustKubectl(t, "wait", "node/gone", "--for=jsonpath={.spec.podCIDR}")
	agent := scenario.OwnHost(t, scenario.SpecNamed("late"), "agent", scenario.AgentConfig(s, s.AgentToken(t)))
	startWithoutUnit(t, agent, "kelp agent")
	s.AwaitDiagnosis(t, scenario.Ready, "problem", "there is no pod CIDR for it").Follow(t, "delete node", "NAME", "gone")
	s.AwaitNode(t, agent.Name, scenario.Ready)
	agent.MustShell(t, "nft 'add table inet overlay; add chain inet overlay in { type filter hook input priority -300; }; add rule inet overlay in udp dport 8472 drop'")
	s.AwaitDiagnosis(t, scenario.PodUp, "problem", "the pod network of node late is unreachable", "ip route")
}

// startWithoutUnit removes the unit, and runs the suggested command until the host stops.
func startWithoutUnit(t *testing.T, s *scenario.Server, command string) {
	t.Helper()
	s.MustShell(t, "rm /etc/systemd/system/kelp.service; systemctl daemon-reload")
	s.AwaitDiagnosis(t, scenario.Soon, "problem", "no systemd unit").Follow(t, command, command, command+" 2>&1 | systemd-cat -t kelp &")
}

func mendDNS(t *testing.T, s *scenario.Server) {
	s.AwaitNoProblem(t, scenario.Ready, "dns")
	s.MustShell(t, "kelp kubectl -n kube-system get service kube-dns -o yaml | sed s/10.43.0.10/10.43.0.11/ | kelp kubectl replace --force -f -")
	s.AwaitDiagnosis(t, scenario.PodUp, "problem", "the Service kube-dns has the address 10.43.0.11").FollowAll(t)
	s.AwaitNoProblem(t, scenario.Ready, "dns")

	// The cordon keeps a new CoreDNS from starting before the doctor has seen it.
	s.MustKubectl(t, "cordon", s.Name)
	s.MustShell(t, "kelp kubectl -n kube-system get deploy/coredns -o yaml | kelp kubectl replace --force --cascade=foreground -f -")
	starting := s.AwaitDiagnosis(t, scenario.Soon, "warning", "CoreDNS is starting")
	s.MustKubectl(t, "uncordon", s.Name)
	starting.Follow(t, "rollout status")
	s.AwaitNoProblem(t, scenario.Soon, "dns")
}

// orderCertificateAgain expects an ACME server that is down. A new attempt shows in a new cause.
func orderCertificateAgain(t *testing.T, s *scenario.Server) {
	const host = "advice.example.com"
	s.MustShell(t, "echo "+s.Address+" "+host+" >>/etc/hosts")
	s.Apply(t, fmt.Sprintf(scenario.AppManifest, "websites", "ClusterIP", 80)+"---"+fmt.Sprintf(httpsSite, host))
	failed := s.AwaitDiagnosis(t, scenario.Ready, "problem", "browsers reject https://"+host, "connection refused")
	s.MustShell(t, `systemd-run -q socat TCP-LISTEN:14000,bind=127.0.0.1,fork 'SYSTEM:echo not-TLS; cat'
socat -u /dev/null TCP:127.0.0.1:14000,retry=30`)
	failed.Follow(t, "delete secret")
	s.AwaitDiagnosis(t, scenario.Soon, "problem", "browsers reject https://"+host, "TLS handshake")
}
