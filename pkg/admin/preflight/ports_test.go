package preflight

import (
	"errors"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/config"
)

// texts returns the findings of a level, one per line.
func texts(found []Finding, level issue.Level) string {
	var lines []string
	for _, f := range found {
		if f.Level == level {
			lines = append(lines, lineOf(f))
		}
	}
	return strings.Join(lines, "\n")
}

func listener(address string, pid int, command string) Listener {
	return Listener{Address: netip.MustParseAddrPort(address), PID: pid, Command: command}
}

func TestPortsInUse(t *testing.T) {
	t.Parallel()
	cfg := config.Default()
	for name, c := range map[string]struct {
		change    func(*config.Config)
		listeners []Listener
		holder    int
		want      string
	}{
		"none": {},
		"API port": {
			listeners: []Listener{listener("[::]:6443", 77, "socat")},
			want:      "port 6443 (API server) is in use by socat (process 77): stop it, or set api.httpsPort",
		},
		"other address": {listeners: []Listener{listener("192.0.2.1:10257", 77, "socat")}},
		"loopback port, all addresses": {
			listeners: []Listener{listener("0.0.0.0:10257", 0, "")},
			want:      "port 10257 (kube-controller-manager) is in use by an unknown process: stop it, or set its secure-port in args.controllerManager",
		},
		"several ports": {
			listeners: []Listener{listener("[::]:6443", 9, "k0s"), listener("127.0.0.1:10259", 9, "k0s")},
			want:      "ports 6443 (API server), 10259 (kube-scheduler) are in use by k0s (process 9): stop it; it may be another Kubernetes distribution",
		},
		"running kelp":            {listeners: []Listener{listener("[::]:6443", 9, "kelp")}, holder: 9},
		"etcd port, without etcd": {listeners: []Listener{listener("127.0.0.1:2379", 9, "etcd")}},
		"etcd port": {
			change:    func(c *config.Config) { c.Datastore.Kind = config.DatastoreEtcd },
			listeners: []Listener{listener("127.0.0.1:2379", 9, "etcd")},
			want:      "port 2379 (etcd) is in use by etcd (process 9): stop it",
		},
		"port of a replacement for kube-proxy": {
			change:    func(c *config.Config) { c.Components.Disable = []string{"kube-proxy"} },
			listeners: []Listener{listener("0.0.0.0:10256", 9, "cilium-agent")},
		},
		"kubelet port, without kubelet": {
			change:    func(c *config.Config) { c.Components.DisableAgent = true },
			listeners: []Listener{listener("[::]:10250", 9, "kubelet")},
		},
		"default of a changed port": {
			change:    func(c *config.Config) { c.Args.Proxy = []string{"healthz-bind-address=127.0.0.1:11256"} },
			listeners: []Listener{listener("127.0.0.1:10256", 9, "kube-proxy")},
		},
		"changed port": {
			change:    func(c *config.Config) { c.Args.Scheduler = []string{"--secure-port=11259"} },
			listeners: []Listener{listener("127.0.0.1:11259", 9, "socat")},
			want:      "port 11259 (kube-scheduler) is in use by socat (process 9): stop it, or set its secure-port in args.scheduler",
		},
		"disabled port": {
			change:    func(c *config.Config) { c.Args.Kubelet = []string{"healthz-port=0"} },
			listeners: []Listener{listener("127.0.0.1:10248", 9, "socat")},
		},
	} {
		cfg := cfg
		if c.change != nil {
			c.change(&cfg)
		}
		if got := texts(checkPorts(ports(cfg, Server), c.listeners, nil, c.holder), Error); got != c.want {
			t.Errorf("%s: got\n%s\nwant\n%s", name, got, c.want)
		}
	}
	if got := texts(checkPorts(ports(cfg, Server), nil, errors.New("no /proc"), 0), Warning); !strings.Contains(got, "no /proc") {
		t.Errorf("got %q", got)
	}
}

func TestObserveListeners(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	mine := netip.MustParseAddrPort(l.Addr().String())
	seen, err := observeListeners("/proc", func(l Listener) bool { return l.Address == mine })
	if err != nil || len(seen) != 1 || seen[0].PID != os.Getpid() || seen[0].Command == "" {
		t.Errorf("%v, %v; want %s of process %d", seen, err, mine, os.Getpid())
	}
}

func TestListenersWithoutIPv6(t *testing.T) {
	t.Parallel()
	proc := t.TempDir()
	if err := os.MkdirAll(filepath.Join(proc, "net"), 0o755); err != nil {
		t.Fatal(err)
	}
	row := "   0: 00000000:192B 00000000:0000 0A 00000000:00000000 00:00000000 00000000     0        0 5 1 0\n"
	if err := os.WriteFile(filepath.Join(proc, "net", "tcp"), []byte("head\n"+row), 0o644); err != nil {
		t.Fatal(err)
	}
	seen, err := observeListeners(proc, func(Listener) bool { return true })
	if err != nil || len(seen) != 1 || seen[0].Address.Port() != 6443 || seen[0].PID != 0 {
		t.Errorf("%v, %v", seen, err)
	}
}

// Problems of the node part must not keep the control plane of an established server down.
func TestNodeErrorsAreWarningsOnAnEstablishedServer(t *testing.T) {
	t.Parallel()
	kubelet, api := listener("0.0.0.0:10250", 1, "socat"), listener("0.0.0.0:6443", 1, "socat")
	wanted := ports(config.Default(), Server)
	for name, c := range map[string]struct {
		taken   []Listener
		refused bool
	}{
		"kubelet port":        {[]Listener{kubelet}, false},
		"API port":            {[]Listener{api}, true},
		"both, one process":   {[]Listener{kubelet, api}, true},
		"both, two processes": {[]Listener{kubelet, listener("0.0.0.0:6443", 2, "other")}, true},
	} {
		r := Report{Findings: checkPorts(wanted, c.taken, nil, 0)}
		if r.Err() == nil {
			t.Errorf("%s: a new server accepts it", name)
		}
		if err := r.tolerateNode().Err(); (err != nil) != c.refused {
			t.Errorf("%s: an established server returns %v", name, err)
		}
	}
}
