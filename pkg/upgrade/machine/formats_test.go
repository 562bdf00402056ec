package machine

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/kine/kinetest"
	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
	"github.com/kelp-project/kelp/pkg/host/datadir"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/internal/records"
	"github.com/kelp-project/kelp/pkg/internal/restartreport"
	"github.com/kelp-project/kelp/pkg/node/labels"
	"github.com/kelp-project/kelp/pkg/process/bootguard"
	"github.com/kelp-project/kelp/pkg/upgrade/formats/formatstest"
	"github.com/kelp-project/kelp/pkg/upgrade/releases"
)

// machineOfFormat returns a machine with the keys of a real cluster, and with a format number.
func machineOfFormat(t *testing.T, format int, role string) config.Config {
	t.Helper()
	cfg := formatstest.Unpack(t, min(format, 6), role)
	if format > 6 {
		if err := atomicfile.WriteJSON(cfg.Paths().FormatFile, datadir.Number{Format: format}); err != nil {
			t.Fatal(err)
		}
	}
	return cfg
}

// snapshotWith saves a cluster state of a format, whose registry lists this server and other machines.
func snapshotWith(t *testing.T, cfg config.Config, format int, others ...registry.Machine) string {
	t.Helper()
	documents := map[string]any{stateFormatKey: datadir.Number{Format: format}}
	for _, m := range append(others, registry.Machine{Name: cfg.Node.Name, State: registry.Joined}) {
		documents[backup.MachinesKey+m.Name] = m
	}
	client := kinetest.Start(t)()
	for key, content := range documents {
		text, err := json.Marshal(struct{ Content any }{content})
		if err == nil {
			_, err = client.Txn(t.Context()).If(clientv3.Compare(clientv3.ModRevision(key), "=", 0)).Then(clientv3.OpPut(key, string(text))).Commit()
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	seal, caHash, err := backup.NewSeal(cfg.Paths())
	if err != nil {
		t.Fatal(err)
	}
	file, err := os.Create(filepath.Join(t.TempDir(), "snapshot"))
	if err != nil {
		t.Fatal(err)
	}
	_, err = snapshotfile.Write(t.Context(), file, records.Source{Client: client, Kine: true}, snapshotfile.Options{Metadata: snapshotfile.Metadata{CAHash: caHash}, Seal: seal})
	if err := errors.Join(err, file.Close()); err != nil {
		t.Fatal(err)
	}
	return file.Name()
}

// nodeOfFormat returns a Node whose name begins with its role. Formats before 6 report no line.
func nodeOfFormat(name string, format int) corev1.Node {
	n := corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: name}}
	if format >= 6 {
		line := releases.Release{Version: "v1.37.2+kelp1", Etcd: "3.7.1", Format: format}.Line()
		n.Annotations = map[string]string{restartreport.Annotation: fmt.Sprintf(`{"version":"v1.37.2+kelp1","line":%q}`, line)}
	}
	if strings.HasPrefix(name, "server") {
		n.Labels = map[string]string{labels.ControlPlane: "true"}
	}
	return n
}

func checkRefusal(t *testing.T, err error, want string) {
	t.Helper()
	if want == "" {
		if err != nil {
			t.Errorf("refused: %v", err)
		}
		return
	}
	if err == nil || !strings.HasPrefix(err.Error(), want+", but") {
		t.Fatalf("got %v, want %s", err, want)
	}
	if ways := hint.Of(err); !strings.Contains(ways, "da8414d7") || !strings.Contains(ways, "kelp-killall.sh") {
		t.Errorf("the hint lacks one of the two ways: %s", ways)
	}
}

func TestRehearsalRefusesToRunBesideOldMachines(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		role       string
		own, state int
		others     map[string]int
		want       string
	}{
		"single server":            {"server", 6, 6, nil, ""},
		"single server on bridge":  {"server", 1, 1, nil, "this machine has format 1"},
		"old server with an agent": {"server", 6, 6, map[string]int{"agent1": 6}, "this machine has format 6"},
		"old agent":                {"agent", 6, 7, map[string]int{"server1": 7}, "this machine has format 6"},
		"agent without a number":   {"agent", 2, 2, map[string]int{"server1": 2}, "this machine has format 2"},
		"beside an old server":     {"server", 7, 6, map[string]int{"server2": 6}, "the cluster state has format 6"},
		"above old agents":         {"server", 7, 7, map[string]int{"agent1": 6}, "an older format runs on agent1"},
		"above a silent old agent": {"server", 7, 7, map[string]int{"agent1": 4, "agent2": 7}, "an older format runs on agent1"},
		"below an old server":      {"agent", 7, 6, map[string]int{"server1": 6}, "an older format runs on server1"},
		"second server":            {"server", 7, 7, map[string]int{"server2": 8, "agent1": 7}, ""},
		"agent after the servers":  {"agent", 7, 8, map[string]int{"server1": 8, "agent2": 7}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cfg, r := machineOfFormat(t, c.own, c.role), Rehearsal{Role: c.role}
			nodes := []corev1.Node{nodeOfFormat("not-of-kelp", 0)}
			machines := []registry.Machine{{Name: "gone", State: registry.Evicted}}
			for other, format := range c.others {
				nodes = append(nodes, nodeOfFormat(other, format))
				machines = append(machines, registry.Machine{Name: other, State: registry.Joined})
			}
			if c.role == "server" && c.own > 1 {
				r.Snapshot = snapshotWith(t, cfg, c.state, machines...)
			}
			checkRefusal(t, r.checkFormats(cfg, func(string) ([]corev1.Node, error) { return nodes, nil }), c.want)
		})
	}
}

func TestSnapshotsOfEveryReleaseShowTheirFormatAndMachines(t *testing.T) {
	t.Parallel()
	for _, format := range formatstest.Since(2) {
		cfg := formatstest.Unpack(t, format, formatstest.Server) // it has another name than in the snapshot
		stored, err := readCluster(cfg, filepath.Join(cfg.DataDir, formatstest.Snapshot))
		if err != nil || stored.format != format || len(stored.others) == 0 {
			t.Errorf("format %d: %+v, %v", format, stored, err)
		}
	}
}

func TestRehearsalFailsIfItCannotListTheNodes(t *testing.T) {
	t.Parallel()
	down := errors.New("connection refused")
	err := Rehearsal{Role: "agent"}.checkFormats(machineOfFormat(t, 7, formatstest.Agent), func(string) ([]corev1.Node, error) { return nil, down })
	if !errors.Is(err, down) {
		t.Errorf("got %v", err)
	}
}

func TestOldBinaryIsReplacedOnlyWhileItIsStopped(t *testing.T) {
	t.Parallel()
	for format, want := range map[int]string{6: "this machine has format 6", 7: ""} {
		p := machineOfFormat(t, format, formatstest.Agent).Paths()
		p.StatusSocket = filepath.Join(t.TempDir(), "s")
		checkRefusal(t, CheckRunningFormat(t.Context(), p), "")
		serveStatus(t, p.StatusSocket)
		checkRefusal(t, CheckRunningFormat(t.Context(), p), want)
	}
}

func TestRollbackAcrossAFormatNamesTheSnapshot(t *testing.T) {
	t.Parallel()
	const snapshot = "before-upgrade-one" + store.Compressed
	for _, format := range []int{datadir.Current - 1, datadir.Current} {
		h := newHost(t)
		h.write(bootguard.Previous(h.Running.Program), []byte("older"))
		file := store.Dir(h.Config.SnapshotDir()).Path(snapshot)
		h.write(file, nil)
		h.write(file+".json", fmt.Appendf(nil, `{"format":%d}`, format))
		h.write(filepath.Join(h.Config.Paths().Upgrade, "last.json"), fmt.Appendf(nil, `{"from":"v0","to":%q,"succeeded":true,"snapshot":%q}`, h.Running.Version, snapshot))
		err := h.Rollback(t.Context(), time.Minute)
		if named := strings.Contains(hint.Of(err), snapshot); named != (format < datadir.Current) {
			t.Errorf("back to format %d: %v (%s)", format, err, hint.Of(err))
		}
	}
}
