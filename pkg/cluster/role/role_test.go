package role

import (
	"errors"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/google/go-cmp/cmp"

	"github.com/kelp-project/kelp/pkg/cluster/token"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/membership"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/pki"
)

// joinedServer returns a server with its keys, certificates and tokens, and with these empty files.
func joinedServer(t *testing.T, files ...string) config.Config {
	t.Helper()
	cfg := config.Default()
	cfg.DataDir = t.TempDir()
	cfg.Kubeconfig.Path = filepath.Join(cfg.DataDir, "kubeconfig.yaml")
	cfg, err := cfg.Complete(config.Host{Name: "two", IPv4: netip.MustParseAddr("192.0.2.2")})
	if err != nil {
		t.Fatal(err)
	}
	tree := fstest.MapFS{}
	for _, name := range files {
		tree[name] = &fstest.MapFile{}
	}
	if err := errors.Join(pki.New(cfg).Ensure(t.Context()), token.Ensure(cfg), os.CopyFS(cfg.DataDir, tree),
		membership.Update(cfg.Paths(), func(c *membership.Cluster) error {
			c.Settings = cfg.ClusterSettings()
			return nil
		})); err != nil {
		t.Fatal(err)
	}
	return cfg
}

// inTempDir returns the paths without the one that is outside of the data directory.
func inTempDir(cfg config.Config) config.Paths {
	p := cfg.Paths()
	p.Encryption = filepath.Join(cfg.DataDir, "encryption.yaml")
	return p
}

func filesIn(t *testing.T, dir string) (names []string) {
	t.Helper()
	if err := fs.WalkDir(os.DirFS(dir), ".", func(path string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			names = append(names, path)
		}
		return err
	}); err != nil {
		t.Fatal(err)
	}
	return names
}

func TestFormerServerKeepsOnlyWhatAnAgentMayHave(t *testing.T) {
	t.Parallel()
	cfg := joinedServer(t, "server/removed", "version.json", "encryption.yaml", "agent/last-config.yaml", "server/tls-backups/1/admin.key",
		"server/db/epoch.json", "server/db/sqlite.before-etcd-1/state.db", "server/db/etcd-snapshots/own.zst",
		"server/db/restored-files/one/host/etc/kelp/s3", "server/db/file-of-a-later-feature", "server/db/earlier/old.snapshot.zst",
		"server/snapshots/daily.zst", "server/manifests/shop.yaml", "storage/pvc-1/rows")
	disk := t.TempDir()
	if err := errors.Join(os.CopyFS(disk, fstest.MapFS{"member/snap/db": {}}), os.Symlink(disk, cfg.Paths().Etcd)); err != nil {
		t.Fatal(err)
	}
	if Of(cfg) != Removed || !Changes(cfg, Agent) || Changes(cfg, Server) {
		t.Errorf("the role is %q", Of(cfg))
	}
	cfg.TokenFile = cfg.Paths().AgentTokenFile
	for range 2 {
		if err := removeServerData(cfg, inTempDir(cfg), filepath.Join(cfg.DataDir, "server/db/etcd-snapshots")); err != nil {
			t.Fatal(err)
		}
	}
	want := []string{
		"agent/cluster.json", "agent/kubeconfigs/kubelet.kubeconfig",
		"agent/tls/kubelet-serving.crt", "agent/tls/kubelet-serving.key", "agent/tls/kubelet.crt", "agent/tls/kubelet.key",
		"server/agent-token", "server/db/earlier/old.snapshot.zst", "server/db/etcd-snapshots/own.zst", "server/manifests/shop.yaml", "server/snapshots/daily.zst",
		"server/tls/client-ca.crt", "server/tls/kubelet-ca.crt", "server/tls/server-ca.crt", "storage/pvc-1/rows",
	}
	if diff := cmp.Diff(want, append(filesIn(t, cfg.DataDir), filesIn(t, disk)...)); diff != "" {
		t.Errorf("files (-want +got):\n%s", diff)
	}
	if Of(cfg) != Agent || Changes(cfg, Agent) || !Changes(cfg, Server) {
		t.Errorf("afterwards the role is %q", Of(cfg))
	}
}

func TestKeysAreRemovedOnlyAfterAnInterruptedChange(t *testing.T) {
	t.Parallel()
	cfg := joinedServer(t)
	if err := RemoveKeys(cfg); err != nil || Of(cfg) != Server || !hasKeys(cfg.Paths()) {
		t.Errorf("a server without its datastore has the role %q, keys %t: %v", Of(cfg), hasKeys(cfg.Paths()), err)
	}
	// An agent gets the keys before it issues certificates.
	if err := os.Remove(pki.FilesOf(cfg.Paths(), pki.APIServer).Cert); err != nil {
		t.Fatal(err)
	}
	if err := RemoveKeys(cfg); err != nil || Of(cfg) != Agent || hasKeys(cfg.Paths()) || atomicfile.Exists(cfg.Paths().TokenFile) {
		t.Errorf("an agent has the role %q, keys %t: %v", Of(cfg), hasKeys(cfg.Paths()), err)
	}
}

func TestServerThatHasNotLeftStaysUnchanged(t *testing.T) {
	t.Parallel()
	cfg := joinedServer(t, "server/db/sqlite/state.db")
	before := filesIn(t, cfg.DataDir)
	for _, err := range []error{Check(t.Context(), cfg, Agent), BecomeAgent(t.Context(), cfg, Former{}, nil)} {
		if !strings.Contains(hint.Of(err), "kelp server leave --keep-node") {
			t.Errorf("got %v", err)
		}
	}
	if diff := cmp.Diff(before, filesIn(t, cfg.DataDir)); diff != "" {
		t.Errorf("files (-before +after):\n%s", diff)
	}
}

func TestTokenMustFitClusterAndRole(t *testing.T) {
	t.Parallel()
	cfg := joinedServer(t)
	text, err := os.ReadFile(cfg.Paths().TokenFile)
	if err != nil {
		t.Fatal(err)
	}
	server, err := token.Parse(string(text))
	if err != nil {
		t.Fatal(err)
	}
	agent, foreign := token.New(server.Hash, token.Agent, "a").Text(), strings.Repeat("0", len(server.Hash))
	for name, c := range map[string]struct {
		role        Role
		token, want string
	}{
		"server":                         {Server, server.Text(), ""},
		"server with a secret":           {Server, server.Secret, ""},
		"server without a token":         {Server, "", "needs a server token"},
		"server with an agent token":     {Server, agent, "needs a server token"},
		"server of another cluster":      {Server, token.New(foreign, token.Server, "a").Text(), "another cluster"},
		"agent":                          {Agent, agent, ""},
		"agent without a token":          {Agent, "", ""},
		"agent with a server token":      {Agent, token.New(server.Hash, token.Server, "a").Text(), "must not stay"},
		"agent with the server's secret": {Agent, server.Secret, "must not stay"},
		"agent of another cluster":       {Agent, token.New(foreign, token.Agent, "a").Text(), "another cluster"},
	} {
		cfg.Token = c.token
		if err := CheckToken(cfg, c.role); (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", name, err, c.want)
		}
	}
}
