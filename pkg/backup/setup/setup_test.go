package setup

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/config/reload"
)

// load returns the completed configuration of a server with a file.
func load(file string, flags map[string][]string) (config.Config, config.Origins, error) {
	cfg, origins, err := config.Load(config.LoadOptions{File: file, Flags: flags, Env: []string{"KELP_NODE_NAME=one", "KELP_NODE_IP=192.0.2.1"}})
	if err != nil {
		return cfg, origins, err
	}
	cfg.DataDir = filepath.Dir(file)
	cfg, err = cfg.Complete(config.Host{})
	return cfg, origins, err
}

func writeFile(t *testing.T, file, text string) string {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// newServer returns a server that always runs with the content of its files.
func newServer(t *testing.T, text string, flags map[string][]string) Server {
	file := writeFile(t, filepath.Join(t.TempDir(), "config.yaml"), text)
	return Server{
		Source: reload.Source{File: file, Load: func(*config.Text) (config.Config, config.Origins, error) { return load(file, flags) }},
		Running: func() config.Config {
			cfg, _, err := load(file, flags)
			if err != nil {
				t.Fatal(err)
			}
			return cfg
		},
		Reconnect: func() {},
	}
}

func mustPlan(t *testing.T, r Request) Plan {
	t.Helper()
	p, err := r.Plan()
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func keysFlag(t *testing.T, more string) map[string][]string {
	return map[string][]string{"s3-credentials-file": {writeFile(t, filepath.Join(t.TempDir(), "keys"), "accessKey=id\nsecretKey=hunter2\n"+more)}}
}

func TestNewKeysReplaceOldOnesAndKeepOtherSettings(t *testing.T) {
	t.Parallel()
	s := newServer(t, "s3: {bucket: old, folder: a, endpoint: store.example, accessKey: a, secretKey: b}\nsnapshots: {disable: true}", nil)
	file := writeFile(t, s.Source.File+".d/"+dropInName, "snapshots: {keepDaily: 7}")
	p := mustPlan(t, Request{Current: s.Running(), CA: []byte("ca"), Place: "s3://new", Flags: keysFlag(t, "")})
	if s.confirm(p) == nil {
		t.Error("the server confirms settings that it does not have")
	}
	for range 2 {
		if err := errors.Join(s.write(p), s.confirm(p)); err != nil {
			t.Fatal(err)
		}
	}
	got := s.Running()
	if Place(got) != "s3://new" || got.S3.AccessKey != "" || got.S3.AuthFrom != secretName || got.S3.Endpoint != "store.example" || string(p.CA) != "ca" {
		t.Errorf("got %+v with the CA %q", got.S3, p.CA)
	}
	if got.Snapshots.Disable || !got.Snapshots.Volumes || got.Snapshots.KeepDaily != 7 {
		t.Errorf("got %+v", got.Snapshots)
	}
	if text, err := os.ReadFile(file); err != nil || bytes.Contains(text, []byte("hunter2")) {
		t.Errorf("the drop-in is %s: %v", text, err)
	}
}

func TestSettingsWithoutEffectAreRejected(t *testing.T) {
	t.Parallel()
	withFile := newServer(t, "", nil)
	writeFile(t, withFile.Source.File+".d/90-mine.yaml", "snapshots: {sharedDir: /other}")
	for want, s := range map[string]Server{
		"90-mine.yaml:1 sets snapshots.sharedDir":        withFile,
		"--snapshot-shared-dir sets snapshots.sharedDir": newServer(t, "", map[string][]string{"snapshot-shared-dir": {"/other"}}),
	} {
		_, err := s.try(t.Context(), mustPlan(t, Request{Current: s.Running(), Place: t.TempDir()}))
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestJoinedServerWritesNoSettingsOfCluster(t *testing.T) {
	t.Parallel()
	p := mustPlan(t, Request{Current: newServer(t, "", nil).Running(), Place: "/mnt/backups"})
	text, err := dropIn{file: filepath.Join(t.TempDir(), dropInName), joined: true}.content(p, nil)
	if err != nil || text != nil {
		t.Errorf("got %s, %v", text, err)
	}
}

func TestMistakesOfRequestsAreNamedWithoutSecrets(t *testing.T) {
	t.Parallel()
	for want, r := range map[string]Request{
		"name a bucket":                  {},
		"neither":                        {Place: "https://id:hunter2@store.example/backups"},
		"invalid characters":             {Place: "s3://id:hunter2@backups"},
		"keys of the bucket are missing": {Place: "s3://backups"},
		"command line":                   {Place: "s3://backups", Flags: map[string][]string{"s3-secret-key": {"hunter2"}}},
		"temporary keys":                 {Place: "s3://backups", Flags: keysFlag(t, "sessionToken=a")},
		"is for a bucket":                {Place: "/mnt", Flags: keysFlag(t, "")},
		"cannot change --node-name":      {Place: "/mnt", Flags: map[string][]string{"node-name": {"a"}}},
		"not a cron expression":          {Place: "/mnt", Flags: map[string][]string{"snapshot-schedule": {"daily"}}},
	} {
		r.Current = newServer(t, "", nil).Running()
		_, err := r.Plan()
		if got := fmt.Sprint(err); !strings.Contains(got, want) || strings.Contains(got, "hunter2") {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestDirectoryOnDiskOfDataIsReported(t *testing.T) {
	t.Parallel()
	s := newServer(t, "", nil)
	a, err := s.try(t.Context(), mustPlan(t, Request{Current: s.Running(), Place: t.TempDir()}))
	if err != nil || !a.SameDisk {
		t.Errorf("got %+v, %v", a, err)
	}
}
