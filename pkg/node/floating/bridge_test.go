//go:build e2e

package floating

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/latest"
	"github.com/kelp-project/kelp/pkg/internal/nettest"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/wakeup"
)

// machineVariable makes the test binary the keeper of a machine with this name.
const machineVariable = "KELP_TEST_FLOATING_MACHINE"

// The ports on which each machine accepts connections. The first one is that of the API.
const openPort, otherPort = 6443, 2222

func TestMain(m *testing.M) {
	name := os.Getenv(machineVariable)
	if name == "" {
		os.Exit(m.Run())
	}
	if err := runMachine(name, os.Args[1]); err != nil {
		fmt.Fprintln(os.Stderr, name, err)
		os.Exit(1)
	}
}

// order is what a test sends to a machine.
type order struct {
	Targets []target
	Leaving bool
}

// runMachine follows the orders on the standard input until it ends, and writes its statuses to a
// file.
func runMachine(name, file string) error {
	f, err := newFilter()
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	orders := latest.New[order]()
	current := func() order { o, _, _ := orders.Peek(); return o }
	k := &keeper{
		node: name, filter: f, changed: wakeup.New(),
		targets:  func() []target { return current().Targets },
		leaving:  func(context.Context) bool { return current().Leaving },
		observed: func(_ context.Context, _ host, list []Status) { _ = atomicfile.WriteJSON(file, list) }, // the test waits for it
	}
	go func() {
		defer stop()
		for in := json.NewDecoder(os.Stdin); ; k.changed.Send() {
			var o order
			if in.Decode(&o) != nil {
				return
			}
			orders.Set(o)
		}
	}()
	if _, err := orders.Get(ctx); err != nil {
		return err
	}
	return k.run(ctx, nil)
}

// namespace is a network namespace.
type namespace struct {
	t    *testing.T
	path string
}

func (n namespace) command(args ...string) *exec.Cmd {
	return exec.Command("nsenter", append([]string{"--net=" + n.path}, args...)...)
}

// run runs a script, which must succeed.
func (n namespace) run(script string) string {
	n.t.Helper()
	out, err := n.command("sh", "-ec", script).CombinedOutput()
	if err != nil {
		n.t.Fatalf("%s: %v: %s", script, err, out)
	}
	return string(out)
}

// member is a namespace on the bridge of a test.
type member struct {
	namespace
	name, mac string
	ipv4      string
	ipv6      string
	file      string
	process   *exec.Cmd // nil unless the keeper runs
	orders    io.WriteCloser
}

// newBridge returns a namespace with a bridge, and members with these names.
func newBridge(t *testing.T, names ...string) (bridge namespace, members []*member) {
	bridge = namespace{t, nettest.New(t)}
	bridge.run("ip link add br0 up type bridge")
	for i, name := range names {
		m := &member{
			namespace: namespace{t, nettest.New(t)}, name: name, mac: fmt.Sprintf("02:00:00:00:00:%02d", i+1),
			ipv4: fmt.Sprint("192.0.2.", 10+i), ipv6: fmt.Sprint("2001:db8::", 10+i), file: filepath.Join(t.TempDir(), "status"),
		}
		bridge.run(fmt.Sprintf("ip link add %s up master br0 type veth peer name eth0 address %s netns %s", name, m.mac, m.path))
		m.run(fmt.Sprintf("sysctl -qw net.ipv6.conf.eth0.accept_dad=0 net.ipv6.conf.eth0.keep_addr_on_down=1; ip link set lo up; ip link set eth0 up; "+
			"ip address add %s/24 dev eth0; ip address add %s/64 dev eth0", m.ipv4, m.ipv6))
		m.listen(openPort)
		m.listen(otherPort)
		t.Cleanup(m.kill)
		members = append(members, m)
	}
	return bridge, members
}

// listen opens a port. The kernel accepts connections.
func (m *member) listen(port int) {
	nettest.Inside(m.t, m.path, func() error {
		l, err := net.Listen("tcp", fmt.Sprint(":", port))
		if err == nil {
			m.t.Cleanup(func() { _ = l.Close() })
		}
		return err
	})
}

// connect returns an error unless a port accepts connections.
func (m *member) connect(ip netip.Addr, port uint16) (failure error) {
	nettest.Inside(m.t, m.path, func() error {
		conn, err := net.DialTimeout("tcp", netip.AddrPortFrom(ip, port).String(), time.Second)
		if failure = err; err != nil {
			return nil
		}
		return conn.Close()
	})
	return failure
}

// send passes an order to the keeper, and starts it if it does not run.
func (m *member) send(o order) {
	m.t.Helper()
	var err error
	if m.process == nil {
		m.process = m.command(os.Args[0], m.file)
		m.process.Env, m.process.Stderr = append(os.Environ(), machineVariable+"="+m.name), m.t.Output()
		if m.orders, err = m.process.StdinPipe(); err == nil {
			err = errors.Join(atomicfile.Remove(m.file), m.process.Start())
		}
	}
	if err == nil {
		err = json.NewEncoder(m.orders).Encode(o)
	}
	if err != nil {
		m.t.Fatal(err)
	}
}

// stop stops the keeper cleanly.
func (m *member) stop() {
	m.t.Helper()
	if err := errors.Join(m.orders.Close(), m.process.Wait()); err != nil {
		m.t.Fatal(err)
	}
	m.process = nil
}

func (m *member) kill() {
	if m.process != nil {
		_, _ = m.process.Process.Kill(), m.process.Wait() // it reports the signal
		m.process = nil
	}
}

func (m *member) has(ip netip.Addr) bool {
	return strings.Contains(m.run("ip -o address show dev eth0"), " "+ip.String()+"/")
}

// responders returns the MAC addresses that respond to arping or ndisc6.
func (m *member) responders(ip netip.Addr) []string {
	command := "arping -r -c 1 -W 0.3 -i eth0 " + ip.String()
	if ip.Is6() {
		command = "ndisc6 --quiet --multiple --retry=1 --wait=300 " + ip.String() + " eth0"
	}
	return slices.Compact(slices.Sorted(strings.FieldsSeq(strings.ToLower(m.run(command + " || true")))))
}

// awaitStatus waits until the keeper reports the holder of its first address, as Node or MAC.
func (m *member) awaitStatus(holder string) {
	m.t.Helper()
	eventually(m.t, m.name+" reports "+holder, func() error {
		var list []Status
		if _, err := atomicfile.ReadJSON(m.file, &list); err != nil || len(list) == 0 || list[0].Node+list[0].MAC != holder {
			return fmt.Errorf("it reports %+v, %v", list, err)
		}
		return nil
	})
}

func eventually(t *testing.T, what string, try func() error) {
	t.Helper()
	if err := poll.Until(t.Context(), 30*time.Second, func(context.Context) error { return try() }); err != nil {
		t.Fatalf("%s: %v", what, err)
	}
}

// forFamilies runs a test for an IPv4 and an IPv6 address at the same time. It needs little CPU time.
func forFamilies(t *testing.T, test func(t *testing.T, ip netip.Addr)) {
	t.Parallel()
	var running sync.WaitGroup
	for name, ip := range map[string]string{"ARP": "192.0.2.80", "NDP": "2001:db8::80"} {
		running.Go(func() { t.Run(name, func(t *testing.T) { test(t, netip.MustParseAddr(ip)) }) })
	}
	running.Wait()
}
