package identity

import (
	"errors"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/pki"
)

func TestStartNeedsTheRememberedData(t *testing.T) {
	t.Parallel()
	const dir = "/var/lib/kelp"
	disk, db := []string{dir}, []string{dir + "/server/db"}
	server := Start{Paths: config.Paths{DataDir: dir, Identity: "/etc/kelp/identity.json"}, Server: true, HasData: true}
	with := func(change func(*Start)) Start {
		s := server
		change(&s)
		return s
	}
	empty := with(func(s *Start) { s.HasData = false })
	joins := with(func(s *Start) { s.HasData, s.Joins = false, true })
	moved := with(func(s *Start) { s.Paths.DataDir = "/mnt/kelp" })
	for name, c := range map[string]struct {
		observation
		want string
	}{
		"nothing has changed":                  {observation{server, true, true, nil}, ""},
		"the disk is missing":                  {observation{empty, false, false, disk}, "nothing is mounted at " + dir},
		"... on a machine that could join":     {observation{joins, false, false, disk}, "nothing is mounted at " + dir},
		"... and hid an old copy":              {observation{server, false, true, disk}, "is an old copy"},
		"the disk of the datastore is missing": {observation{server, true, true, db}, "nothing is mounted at " + db[0]},
		"the datastore was deleted":            {observation{empty, true, true, nil}, "does not have that data"},
		"the data was moved away to join":      {observation{joins, true, false, nil}, ""},
		"the data moved to the root disk":      {observation{server, true, true, disk}, ""},
		"the data moved to another directory":  {observation{moved, true, true, disk}, ""},
		"a copy stayed in another directory":   {observation{moved, false, true, nil}, "is an old copy"},
		"a backup from before the marker":      {observation{server, false, true, nil}, ""},
		"the disk of another cluster":          {observation{server, false, false, nil}, "another cluster"},
		"the keys of another cluster":          {observation{server, true, false, nil}, "another cluster"},
		"an agent after a change of the CAs":   {observation{with(func(s *Start) { s.Server = false }), true, false, nil}, ""},
		"a restore on a new disk":              {observation{with(func(s *Start) { s.HasData, s.Restore = false, "new" }), false, false, nil}, ""},
		"a flag for a restore that stayed set": {observation{with(func(s *Start) { s.HasData, s.Restore = false, "old" }), false, false, disk}, "nothing is mounted"},
	} {
		err := decide(Record{Cluster: "c0ffee", DataDir: dir, Restore: "old"}, c.observation)
		var mismatch *MismatchError
		switch {
		case c.want == "" && err == nil:
		case c.want == "" || !errors.As(err, &mismatch) || !strings.Contains(err.Error(), c.want):
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		case !strings.HasSuffix(mismatch.Hint(), "rm /etc/kelp/identity.json"):
			t.Errorf("%s: the hint %q does not say how to start over", name, mismatch.Hint())
		}
	}
}

func TestCopyThatStaysBehindIsRejectedAfterAMove(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	cfg, err := config.Default().Complete(config.Host{Name: "one", IPv4: netip.MustParseAddr("192.0.2.1")})
	if err != nil {
		t.Fatal(err)
	}
	cfg.Kubeconfig.Path = filepath.Join(root, "kubeconfig.yaml")
	startIn := func(dir string) Start {
		cfg.DataDir = filepath.Join(root, dir)
		s := Start{Paths: cfg.Paths(), Server: true, HasData: true}
		s.Paths.Identity = filepath.Join(root, "etc", "identity.json")
		return s
	}
	next, first := startIn("next"), startIn("first")
	if err := errors.Join(
		Check(first), pki.New(cfg).Ensure(t.Context()), Remember(first.Paths, "", fencing.Known{}), Check(first),
		os.CopyFS(next.Paths.DataDir, os.DirFS(first.Paths.DataDir)), Check(next), Remember(next.Paths, "", fencing.Known{}), Check(next),
	); err != nil {
		t.Fatal(err)
	}
	if err := Check(first); err == nil || !strings.Contains(err.Error(), "old copy") {
		t.Errorf("the old directory: %v", err)
	}
	if err := errors.Join(Forget(first.Paths), Check(first)); err != nil {
		t.Errorf("without a record: %v", err)
	}
}
