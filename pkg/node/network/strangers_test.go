package network

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/knftables"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/datadir"
	"github.com/kelp-project/kelp/pkg/internal/nettest"
	"github.com/kelp-project/kelp/pkg/node/network/podlink"
)

func closeNetwork(t *testing.T, n config.Network, nodes ...*corev1.Node) {
	t.Helper()
	nft, err := knftables.New(knftables.InetFamily, strangersTable)
	if err != nil {
		t.Fatal(err)
	}
	tx := nft.NewTransaction()
	addStrangerRules(tx, n, peersOf(nodes), []netip.Addr{netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("2001:db8::1")})
	if err := nft.Run(t.Context(), tx); err != nil {
		t.Fatal(err)
	}
}

func nodeAt(addresses ...string) *corev1.Node {
	node := &corev1.Node{}
	for _, address := range addresses {
		node.Status.Addresses = append(node.Status.Addresses, corev1.NodeAddress{Address: address})
	}
	return node
}

func TestOnlyNodesCanSendToVXLAN(t *testing.T) {
	t.Parallel()
	if !nettest.Isolate(t, "ip", "nft") {
		return
	}
	connectNodes(t, config.BackendVXLAN)
	awaitConnection(t)
	n := config.Default().Network
	closeNetwork(t, n, nodeAt("192.0.2.1", "one"))
	if conn, err := net.DialTimeout("tcp", "10.42.1.0:9000", time.Second); err == nil {
		_ = conn.Close()
		t.Fatal("the answer of a machine that is no node has arrived")
	}
	closeNetwork(t, n, nodeAt("192.0.2.1"), nodeAt("192.0.2.2", "two"))
	awaitConnection(t)

	var neighbors []struct{ Lladdr string }
	if err := json.Unmarshal([]byte(runIn(t, "ip -json neighbor show dev flannel.1")), &neighbors); err != nil || len(neighbors) != 1 {
		t.Fatal(neighbors, err)
	}
	behindNAT := nodeAt("198.51.100.2")
	behindNAT.Annotations = map[string]string{annotationPrefix + "/backend-data": fmt.Sprintf(`{"VNI": 1, "VtepMAC": %q}`, neighbors[0].Lladdr)}
	closeNetwork(t, n, nodeAt("192.0.2.1"), behindNAT)
	awaitConnection(t)
}

// startClient connects another network namespace. It returns a function that lists the addresses at which that
// namespace reaches the port 9000 of this one.
func startClient(t *testing.T, addresses string) (reached func() string) {
	t.Helper()
	client := exec.CommandContext(t.Context(), "tail", "-f", "/dev/null")
	client.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	listener, err := net.Listen("tcp", ":9000")
	if err := errors.Join(err, client.Start()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = listener.Close(), client.Wait() }) // it is killed
	there := fmt.Sprintf("nsenter -n -t %d", client.Process.Pid)
	runIn(t, fmt.Sprintf(`set -e; ip link set lo up; ip link add uplink type veth peer name uplink netns %d
		ip link set uplink up; ip address add 192.0.2.1/24 dev uplink; ip address add 2001:db8::1/64 dev uplink nodad
		%s sh -ec 'ip link set uplink up; ip address add 192.0.2.2/24 dev uplink; ip address add 2001:db8::2/64 dev uplink nodad
			ip route add default via 192.0.2.1; ip route add default via 2001:db8::1'`, client.Process.Pid, there))
	return func() string {
		return runIn(t, "{ for a in "+addresses+"; do "+there+` timeout 2 bash -c ": >/dev/tcp/$a/9000" && echo $a & done; wait; } | LC_ALL=C sort | xargs`)
	}
}

func TestOnlyKnownSourcesReachPods(t *testing.T) {
	t.Parallel()
	if !nettest.Isolate(t, "ip", "nft", "nsenter", "bash") {
		return
	}
	const all, ofHost = "10.42.0.9 10.43.0.9 10.43.7.1 192.0.2.1 fd42::9", "10.43.7.1 192.0.2.1"
	reached := startClient(t, all)
	runIn(t, "ip address add 10.43.7.1/24 dev uplink; for a in 10.42.0.9 10.43.0.9 fd42::9; do ip address add $a dev lo; done")
	expect := func(want string) {
		t.Helper()
		eventually(t, func() error {
			if got := strings.TrimSpace(reached()); got != want {
				return fmt.Errorf("the client reaches %q, want %q", got, want)
			}
			return nil
		})
	}
	for _, backend := range []config.NetworkBackend{config.BackendVXLAN, config.BackendHostGW, config.BackendWireGuard} {
		n := config.Default().Network
		n.Backend = backend
		n.ClusterCIDRs = append(n.ClusterCIDRs, netip.MustParsePrefix("fd42::/56"))
		closeNetwork(t, n, nodeAt("192.0.2.2", "2001:db8::2"))
		expect(all)
		closeNetwork(t, n, nodeAt("192.0.2.3"))
		expect(ofHost)
		n.AllowedSources = []netip.Prefix{netip.MustParsePrefix("192.0.2.0/24"), netip.MustParsePrefix("2001:db8::/64")}
		closeNetwork(t, n)
		expect(all)
	}
}

// connectNamespace creates a network namespace behind an interface of this one, which is its router. Their addresses are
// subnet.1 and subnet.2. It returns the command that runs a program there.
func connectNamespace(t *testing.T, link, subnet string) string {
	t.Helper()
	other := exec.CommandContext(t.Context(), "tail", "-f", "/dev/null")
	other.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
	if err := other.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = other.Wait() }) // it is killed
	there := fmt.Sprintf("nsenter -n -t %d", other.Process.Pid)
	runIn(t, fmt.Sprintf(`set -e; ip link add %[1]s type veth peer name eth0 netns %[3]d; ip link set %[1]s up; ip address add %[2]s.1/24 dev %[1]s
		%[4]s sh -ec 'ip link set eth0 up; ip address add %[2]s.2/24 dev eth0; ip route add default via %[2]s.1'`, link, subnet, other.Process.Pid, there))
	return there
}

func TestPodsCannotSendToVXLANOfNodes(t *testing.T) {
	t.Parallel()
	if !nettest.Isolate(t, "ip", "nft", "nsenter", "bash") {
		return
	}
	pod := connectNamespace(t, podlink.Prefix+"0", "10.42.0")
	runIn(t, "echo 1 >/proc/sys/net/ipv4/ip_forward")
	closeNetwork(t, config.Default().Network, nodeAt("192.0.2.1"), nodeAt("192.0.2.2"))
	for _, c := range []struct {
		what, there, address string
		arrives              bool
	}{
		{"its node", "", "10.42.0.1", false},
		{"another node", connectNamespace(t, "uplink", "192.0.2"), "192.0.2.2", false},
		{"another pod", connectNamespace(t, podlink.Prefix+"1", "10.42.1"), "10.42.1.2", true},
	} {
		runIn(t, c.there+` nft 'add table ip seen; add set ip seen ports { type inet_service; flags dynamic; }
			add chain ip seen in { type filter hook input priority 100; }; add rule ip seen in add @ports { udp dport }'`)
		var ports string
		eventually(t, func() error { // the second packet shows that the first one has had its chance
			runIn(t, pod+` bash -c 'for port in 8472 9000; do echo >/dev/udp/`+c.address+`/$port; done'`)
			if ports = runIn(t, c.there+" nft list set ip seen ports"); !strings.Contains(ports, "9000") {
				return fmt.Errorf("no packet has reached %s", c.what)
			}
			return nil
		})
		if strings.Contains(ports, "8472") != c.arrives {
			t.Errorf("%s got packets for these ports: %s", c.what, ports)
		}
	}
}

func TestRulesWaitUntilAnUpgradeIsConfirmed(t *testing.T) {
	t.Parallel()
	cfg := config.Default()
	cfg.DataDir = t.TempDir()
	n, paths := New(cfg, Inputs{}), cfg.Paths()
	if err := n.checkNoRollback(t.Context()); err != nil {
		t.Errorf("a new machine: %v", err)
	}
	if err := errors.Join(os.MkdirAll(filepath.Dir(paths.AgentTLS), 0o700), os.WriteFile(paths.FormatFile, []byte(`{"format": 7}`), 0o600)); err != nil {
		t.Fatal(err)
	}
	if n.checkNoRollback(t.Context()) == nil {
		t.Error("a rollback to format 7 would leave rules behind")
	}
	if err := errors.Join(datadir.WriteFormat(paths), n.checkNoRollback(t.Context())); err != nil {
		t.Errorf("after the confirmation: %v", err)
	}
}
