package restore

import (
	"crypto/tls"
	"fmt"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/pki"
)

const drillEpoch = `{"id": "A", "drill": {"original": ["198.51.100.7/32"]}}`

func TestDrillsAndRealClustersDoNotReplaceEachOther(t *testing.T) {
	t.Parallel()
	_, real := savedCluster(t, t.TempDir())
	for name, c := range map[string]struct {
		file           func(config.Paths) string
		content        string
		drill, ofDrill bool
		want           string
	}{
		"drill on a server": {file: func(p config.Paths) string { return p.SQLiteFile }, drill: true, want: "machine of its own"},
		"drill on an agent": {file: func(p config.Paths) string { return p.ClusterFile }, content: "{}", drill: true, want: "machine of its own"},
		"drill next to volumes": {file: func(p config.Paths) string {
			return p.LocalStorage + "/pvc-0b5c2f1e-7a3d-4c8e-9f60-1d2e3f4a5b6c_shop_data/rows"
		}, drill: true, want: "machine of its own"},
		"real restore on a drill":  {file: func(p config.Paths) string { return p.Epoch }, content: drillEpoch, want: "holds a drill"},
		"real restore of a drill":  {file: func(p config.Paths) string { return p.SQLiteFile }, ofDrill: true, want: "a drill has saved"},
		"second drill":             {file: func(p config.Paths) string { return p.Epoch }, content: drillEpoch, drill: true, ofDrill: true, want: "<nil>"},
		"real restore on a server": {file: func(p config.Paths) string { return p.SQLiteFile }, want: "<nil>"},
	} {
		s := *real
		if c.ofDrill {
			s.Epoch.Drill = &fencing.Drill{}
		}
		m := &setup{cfg: machine(t), snapshot: &s, opts: Options{Drill: c.drill}}
		writeFiles(t, map[string]string{c.file(m.cfg.Paths()): c.content})
		if err := m.plan(Record{}); !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
	}
}

func TestDrillLeavesAllMachinesAndAddressesToTheOriginal(t *testing.T) {
	t.Parallel()
	_, s := savedCluster(t, t.TempDir())
	s.Settings["api.virtualAddress"], s.Settings["network.loadBalancerAddresses"] = []string{"192.0.2.100"}, []string{"192.0.2.128/28"}
	m := &setup{cfg: machine(t), snapshot: s, opts: Options{Drill: true}}
	m.cfg.Node.Name = "two"
	writeFiles(t, map[string]string{m.cfg.Paths().Epoch: drillEpoch})
	if err := m.plan(Record{}); err != nil {
		t.Fatal(err)
	}
	if got := fmt.Sprint(m.drill.Original, m.drill.APIPorts); got != "[192.0.2.1/32 192.0.2.2/32 192.0.2.3/32 192.0.2.100/32 192.0.2.128/28 198.51.100.7/32] [6443]" {
		t.Errorf("the original has %s", got)
	}
	if m.cfg.API.VirtualAddress.IsValid() || len(m.cfg.Network.LoadBalancerAddresses) > 0 || !m.opts.RollBackVolumes {
		t.Errorf("the drill has the settings %v and %v, and the options %v", m.cfg.API, m.cfg.Network, m.opts)
	}
	if report := m.report.String(); strings.Contains(report, "systemctl") || !strings.Contains(report, "This is a drill") {
		t.Errorf("the report is:\n%s", report)
	}
	var machines []string
	for kv, err := range (drillKeys{node: "two"}).of(s.Keys()) {
		if err != nil {
			t.Fatal(err)
		}
		if r, _ := backup.DecodeDocument[registry.Machine](kv); strings.HasPrefix(string(kv.Key), backup.MachinesKey) {
			machines = append(machines, r.Name+"="+string(r.State))
		}
	}
	if got := fmt.Sprint(machines, lostNames(m.lost)); got != "[one=evicted worker=evicted] [one worker]" {
		t.Errorf("the records and the lost machines are %s", got)
	}
}

func TestDrillRewritesStoredPods(t *testing.T) {
	t.Parallel()
	stored, err := encodeObject(&corev1.Pod{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Pod"}, Spec: corev1.PodSpec{NodeName: "worker", Hostname: "kept"}})
	if err != nil {
		t.Fatal(err)
	}
	kv := &mvccpb.KeyValue{Key: []byte(podsKey + "default/a"), Value: stored}
	if kv.Value, _, err = (drillKeys{}).value(kv); err != nil {
		t.Fatal(err)
	}
	var pod corev1.Pod
	if err := backup.DecodeObject(kv, &pod); err != nil || pod.Spec.NodeName != "" || pod.Spec.Hostname != "kept" {
		t.Errorf("got %v: %v", pod.Spec, err)
	}
	kv.Value = []byte("k8s:enc:aescbc:v1:")
	if _, _, err := (drillKeys{}).value(kv); err == nil {
		t.Error("the drill accepts a pod that it cannot isolate")
	}
}

func TestWhereARestoreLooksForTheOriginal(t *testing.T) {
	t.Parallel()
	addresses := func(text string) []netip.Addr { return []netip.Addr{netip.MustParseAddr(text)} }
	o := original{settings: config.Default(), machines: []registry.Machine{
		{Role: registry.Server, Addresses: addresses("192.0.2.1"), API: "192.0.2.11:7443", APINames: []string{"kubernetes", "localhost", "10.43.0.1", "127.0.0.1", "k8s.example.com"}},
		{Role: registry.Server, Addresses: addresses("192.0.2.2"), State: registry.Evicted},
		{Role: registry.Agent, Addresses: addresses("192.0.2.3")},
	}}
	o.settings.API.VirtualAddress = netip.MustParseAddr("192.0.2.100")
	if got := strings.Join(o.apiAddresses(), " "); got != "192.0.2.100:7443 192.0.2.11:7443 192.0.2.1:7443 k8s.example.com:7443" {
		t.Errorf("got %s", got)
	}
}

func TestOnlyAServerWithTheClustersCAIsTheOriginal(t *testing.T) {
	t.Parallel()
	serve := func(cfg config.Config) string {
		files := pki.FilesOf(cfg.Paths(), pki.APIServer)
		certificate, err := tls.LoadX509KeyPair(files.Cert, files.Key)
		if err != nil {
			t.Fatal(err)
		}
		server := httptest.NewUnstartedServer(nil)
		server.TLS = &tls.Config{Certificates: []tls.Certificate{certificate}}
		server.StartTLS()
		t.Cleanup(server.Close)
		return server.Listener.Addr().String()
	}
	cluster := newServer(t)
	ca, err := os.ReadFile(pki.CAFiles(cluster.Paths(), pki.ServerCA).Cert)
	if err != nil {
		t.Fatal(err)
	}
	own := serve(cluster)
	if got := serving(t.Context(), []string{serve(newServer(t)), own}, ca); !slices.Equal(got, []string{own}) {
		t.Errorf("got %v, want %s", got, own)
	}
}

func TestServiceDoesNotTakeOverWhileTheOriginalRestarts(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "run", "original.json")
	for i, c := range []struct {
		seen sighting
		want int
	}{
		{sighting{At: noon}, 0},
		{sighting{Servers: []string{"one"}, At: noon}, 1},
		{sighting{At: noon.Add(time.Minute)}, 1},
		{sighting{At: noon.Add(time.Hour)}, 0},
	} {
		if got, err := c.seen.orRecent(file); err != nil || len(got.Servers) != c.want {
			t.Errorf("attempt %d: got %v: %v", i, got, err)
		}
	}
}
