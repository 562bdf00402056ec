package restore

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/backup/save"
	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/kine/kinetest"
	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
	"github.com/kelp-project/kelp/pkg/host/membership"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

func writeFiles(t *testing.T, files map[string]string) {
	t.Helper()
	for file, content := range files {
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, []byte(content), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
}

// savedCluster returns the server one of a cluster with a second server and an agent, and a snapshot
// that it has saved alone. The server's configuration is in the directory etc.
func savedCluster(t *testing.T, etc string) (config.Config, *snapshotfile.Snapshot) {
	t.Helper()
	cfg, connect := newServer(t), kinetest.Start(t)
	paths := cfg.Paths()
	writeFiles(t, map[string]string{
		paths.LastConfig: fmt.Sprintf("node: {ips: [192.0.2.1], labels: [disk=ssd]}\ncontainerd: {registries: %[1]s/registries.yaml}\n"+
			"args: {apiserver: [audit-policy-file=%[1]s/audit.yaml, audit-log-path=%[1]s/audit.log]}", etc),
		etc + "/config.yaml": "# mine", etc + "/config.yaml.d/a.yaml": "# more", etc + "/audit.yaml": "path: next-to-it.yaml", etc + "/audit.log": "{}",
		etc + "/registries.yaml": "configs: {example.com: {tls: {ca_file: " + etc + "/ca.crt}}}", etc + "/ca.crt": "a CA",
		etc + "/next-to-it.yaml":           "",
		paths.Manifests + "/apps/web.yaml": "kind: Web", paths.Manifests + "/both.yaml": "old", paths.Manifests + "/coredns.yaml": "packaged",
		paths.Manifests + "/coredns.yaml.skip": "", paths.Manifests + "/.git/x.json": "hidden", paths.Charts + "/shop-1.0.0.tgz": "chart",
	})
	documents := state.New(state.Options{Connect: func() (*clientv3.Client, error) { return connect(), nil }, Paths: paths})
	for i, m := range []registry.Request{{Name: "one", Role: registry.Server}, {Name: "two", Role: registry.Server}, {Name: "worker", Role: registry.Agent}} {
		m.Addresses, m.Key = []netip.Addr{netip.AddrFrom4([4]byte{192, 0, 2, byte(i + 1)})}, m.Name
		if err := registry.Register(t.Context(), documents, m, noon); err != nil {
			t.Fatal(err)
		}
	}
	// The service has flags that the command which saves the snapshot lacks.
	if err := state.Update(t.Context(), documents, "settings", func(s *map[string][]string) error {
		*s = map[string][]string{"network.clusterCIDRs": {"10.50.0.0/16"}, "snapshots.retain": {"7"}}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	if err := state.Update(t.Context(), documents, repository.Record{Name: "db"}.Document(), func(r *repository.Record) error {
		r.Backups = []repository.Backup{{ID: "known"}}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	namespace, err := encodeObject(&corev1.Namespace{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Namespace"}, ObjectMeta: metav1.ObjectMeta{UID: "the-id"}})
	if err != nil {
		t.Fatal(err)
	}
	const key = "/registry/namespaces/kube-system"
	client := connect()
	if _, err := client.Txn(t.Context()).If(clientv3.Compare(clientv3.ModRevision(key), "=", 0)).Then(clientv3.OpPut(key, string(namespace))).Commit(); err != nil {
		t.Fatal(err)
	}
	from := save.SourceOf(cfg)
	from.Datastore, from.ConfigFile, from.Snapshots.Compress = testDatastore{backup.DatastoreOf(cfg), client}, etc+"/config.yaml", false
	e, err := save.Offline(t.Context(), from, store.OnDemand)
	if err != nil {
		t.Fatal(err)
	}
	s, _, err := backup.KeyringOf(cfg).Decrypt(e.Location)
	if err != nil {
		t.Fatal(err)
	}
	return cfg, s
}

// testDatastore is the datastore of a stopped server with the data behind a client.
type testDatastore struct {
	backup.Datastore
	client *clientv3.Client
}

func (testDatastore) HasData() bool { return true }

func (d testDatastore) ReadStopped(ctx context.Context, _ string, read backup.Reader) error {
	return read(ctx, d.Live(), d.client)
}

func filesBelow(t *testing.T, dir string) string {
	t.Helper()
	var found []string
	if err := fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			found = append(found, name)
		}
		return err
	}); err != nil {
		t.Fatal(err)
	}
	return strings.Join(found, " ")
}

func TestNewMachineGetsSettingsAndFilesOfTheSnapshot(t *testing.T) {
	t.Parallel()
	etc, fresh := t.TempDir(), machine(t)
	_, s := savedCluster(t, etc)
	if err := os.RemoveAll(etc); err != nil {
		t.Fatal(err)
	}
	fresh.Node.Name, fresh.Node.IPs = "new", []netip.Addr{netip.MustParseAddr("192.0.2.9")}
	paths := fresh.Paths()
	writeFiles(t, map[string]string{paths.Manifests + "/both.yaml": "new"})
	m := &setup{cfg: fresh, snapshot: s, opts: Options{ConfigFile: etc + "/config.yaml"}}
	if err := errors.Join(m.plan(Record{}), m.apply()); err != nil {
		t.Fatal(err)
	}
	for dir, want := range map[string]string{
		etc: "audit.yaml ca.crt config.yaml next-to-it.yaml registries.yaml", paths.Manifests: "apps/web.yaml both.yaml coredns.yaml.skip", paths.Charts: "shop-1.0.0.tgz",
		filepath.Join(filesDir(paths), "one", backup.HostDir, etc): "audit.yaml ca.crt config.yaml config.yaml.d/a.yaml next-to-it.yaml registries.yaml",
	} {
		if got := filesBelow(t, dir); got != want {
			t.Errorf("%s has %q, want %q", dir, got, want)
		}
	}
	got, _, err := config.Load(config.LoadOptions{File: etc + "/config.yaml"})
	if err != nil || got.Snapshots.Retain != 7 || got.Network.ClusterCIDRs[0].String() != "10.50.0.0/16" || len(got.Node.Labels) != 1 || len(got.Node.IPs) != 0 {
		t.Errorf("the next start loads\n%v: %v", got, err)
	}
	for _, want := range []string{"node.ips: 192.0.2.1 (belongs to the old machine)", "both.yaml exists with other content", "the files of server two", "cluster: one, two.\n", "server: worker."} {
		if !strings.Contains(m.report.String(), want) {
			t.Errorf("the report lacks %q:\n%s", want, m.report)
		}
	}
	if !slices.Equal(m.lost[0].Manifests, []string{"apps/web.yaml", "coredns.yaml.skip"}) {
		t.Errorf("this server takes over the manifests %q", m.lost[0].Manifests)
	}
	if err := m.undo(); err != nil || filesBelow(t, etc) != "" || filesBelow(t, paths.DataDir) != "server/manifests/both.yaml" {
		t.Errorf("a failed restore leaves %q and %q: %v", filesBelow(t, etc), filesBelow(t, paths.DataDir), err)
	}
}

func TestWhichMachinesARestoreRemoves(t *testing.T) {
	t.Parallel()
	_, s := savedCluster(t, t.TempDir())
	for name, c := range map[string]struct {
		node    string
		hasData bool
		peer    string // a server that the machine knows
		before  []string
		opts    Options
		want    string
	}{
		"new machine":                      {node: "new", want: "one two"},
		"new machine with an old name":     {node: "two", want: "one"},
		"agents are lost, too":             {node: "new", opts: Options{RemoveAgents: true}, want: "one two worker"},
		"the other servers still exist":    {node: "one", opts: Options{KeepServers: true}},
		"server of the cluster":            {node: "one", hasData: true},
		"server that lost its datastore":   {node: "one", peer: "two"},
		"second restore":                   {node: "new", hasData: true, before: []string{"one", "two"}, want: "one two"},
		"second restore after a new joins": {node: "new", hasData: true, before: []string{"one", "two"}, peer: "two", want: "one"},
	} {
		m := &setup{cfg: machine(t), snapshot: s, opts: c.opts}
		m.cfg.Node.Name = c.node
		if c.hasData {
			writeFiles(t, map[string]string{m.cfg.Paths().SQLiteFile: ""})
		}
		if c.peer != "" {
			known, _ := json.Marshal(membership.Cluster{Servers: []membership.Server{{Name: c.peer}}})
			writeFiles(t, map[string]string{m.cfg.Paths().ClusterFile: string(known)})
		}
		if err := m.plan(Record{Removed: c.before}); err != nil || strings.Join(lostNames(m.lost), " ") != c.want {
			t.Errorf("%s: removes %q, want %q: %v", name, lostNames(m.lost), c.want, err)
		}
		if changes := len(m.report.Settings) > 0; changes != (!c.hasData && c.peer == "") {
			t.Errorf("%s: writes the settings %q", name, m.report.Settings)
		}
	}
}
