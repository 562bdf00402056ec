//go:build e2e

package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/node/images/imageref"
	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// largePages serves a page that needs many packets of the full size on each node.
const largePages = `
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: pages}
spec:
  selector: {matchLabels: {app: pages}}
  template:
    metadata: {labels: {app: pages}}
    spec:
      containers: [{name: web, image: ` + imageref.BusyBox + `, command: [sh, -c, "head -c 50000 /dev/zero >/index.html; exec httpd -f -h /"]}]
`

// fetchAllPages prints how many bytes the pods get from each other.
const fetchAllPages = `addresses=$(kelp kubectl get pods -o 'jsonpath={.items[*].status.podIP}')
for pod in $(kelp kubectl get pods -o name); do timeout 20 kelp kubectl exec $pod -- wget -qO- $addresses; done | wc -c`

// Three servers reach each other only over a VPN, whose interfaces are deleted and created again.
func TestServersOverVPN(t *testing.T) {
	scenario.NeedThreeServers(t)
	var vpn hosts.VPN
	t.Cleanup(vpn.Close)
	vpn.SetRoundTrip(50 * time.Millisecond)
	var servers []*scenario.Server
	address := func(i int) string { return fmt.Sprint("172.29.8.", i+1) }
	up := func(i int) {
		if err := vpn.Up(t.Context(), servers[i].Host, address(i)); err != nil {
			t.Fatal(err)
		}
	}
	var config string
	for i := range 3 {
		s := scenario.OwnServer(t, scenario.SpecNamed(fmt.Sprint("far-", i+1)), config)
		for _, other := range servers {
			s.MustShell(t, "ip route add blackhole "+other.Address)
		}
		servers = append(servers, s)
		up(i)
		s.RunBlock(t, "networking.md", "vpn", nil)
		s.MustStartKelp(t)
		config = fmt.Sprintf("server: https://%s:6443\ntoken: %s\n", address(0), servers[0].ServerToken(t))
	}
	first := servers[0]
	first.AwaitVoters(t, scenario.Ready, 3, 0)
	first.Apply(t, largePages)
	first.AwaitOutputWithin(t, scenario.Ready, fetchAllPages, "450000")
	checkAlertsOfBrokenTunnel(t, first, servers[2], address(1))
	first.AwaitOutputWithin(t, scenario.Ready, fetchAllPages, "450000")

	ledger := scenario.StartLedger(t, servers[1].Client(t))
	for _, i := range []int{2, 0} {
		ledger.AwaitWrites(t, scenario.Ready)
		vpn.Down(address(i))
		if out := servers[i].MustShell(t, "kelp volume resume default/none 2>&1 || true"); !strings.Contains(out, "default/none") {
			t.Errorf("without the interface, the command does not get to its claim: %s", out)
		}
		scenario.WaitUntilElapsed(t, time.Now(), 3*time.Second)
		up(i)
		back := time.Now()
		first.AwaitOutputWithin(t, scenario.Ready, fetchAllPages, "450000")
		t.Logf("all pods have reached each other %s after the interface of %s was back", time.Since(back).Round(time.Second), servers[i].Name)
	}
	ledger.Stop()
	ledger.CheckWrites(t, first.Client(t))

	for _, milliseconds := range []time.Duration{0, 50, 200} {
		vpn.SetRoundTrip(milliseconds * time.Millisecond)
		for _, s := range servers {
			t.Logf("round trip of %d ms: a write on %s takes %s", milliseconds, s.Name, medianWrite(t, s))
		}
		diagnosis, _ := first.Kelp(t, "doctor")
		t.Log(diagnosis)
	}
}

// checkAlertsOfBrokenTunnel parts a server from another one, and its member of etcd from both. The leader
// still reaches all machines.
func checkAlertsOfBrokenTunnel(t *testing.T, leader, parted *scenario.Server, from string) {
	inbox, url := newAlertInbox(t)
	leader.MustWriteFile(t, "/etc/kelp/config.yaml.d/alerts.yaml", "alerts: {webhook: '"+url+"'}\n")
	rules := "ip saddr " + from + " drop; tcp sport 2380 drop; tcp dport 2380 drop"
	parted.MustShell(t, "nft 'table netdev broken { chain c { type filter hook ingress device wg0 priority 0; "+rules+"; }; }'")
	inbox.await(t, "ERROR etcd-member-failing "+parted.Name)
	inbox.await(t, "path-blocked", "that node is ready, but does not respond")
	parted.MustShell(t, "nft delete table netdev broken")
	inbox.await(t, "RESOLVED etcd-member-failing", "RESOLVED path-blocked")
}

func medianWrite(t *testing.T, s *scenario.Server) time.Duration {
	objects := s.Client(t).CoreV1().ConfigMaps(metav1.NamespacePublic)
	took := make([]time.Duration, 9)
	for i := range took {
		began := time.Now()
		if _, err := objects.Create(t.Context(), &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{GenerateName: "write-"}}, metav1.CreateOptions{}); err != nil {
			t.Fatal(err)
		}
		took[i] = time.Since(began)
	}
	slices.Sort(took)
	return took[len(took)/2].Round(time.Millisecond)
}
