package setup

import (
	"bytes"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/cluster/token"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/kine/kinetest"
	"github.com/kelp-project/kelp/pkg/pki"
)

func TestOnlyNamedFileGetsToken(t *testing.T) {
	t.Parallel()
	cfg := newServer(t, "snapshots: {sharedDir: /mnt/backups}", nil).Running()
	cfg.Kubeconfig.Path = filepath.Join(cfg.DataDir, "kubeconfig.yaml")
	if err := errors.Join(pki.New(cfg).Ensure(t.Context()), token.Ensure(cfg), os.MkdirAll(filepath.Dir(cfg.Paths().Epoch), 0o700)); err != nil {
		t.Fatal(err)
	}
	secret, _ := store.SheetToken(cfg.Paths())
	connect := kinetest.Start(t)
	c := Cluster{Config: cfg, documents: state.New(state.Options{Connect: func() (*clientv3.Client, error) { return connect(), nil }})}
	deliver := func(file string) (printed string, recorded bool) {
		var out bytes.Buffer
		to, err := OpenSheet(cfg.Paths(), file, &out, io.Discard)
		if err == nil {
			err = c.Deliver(t.Context(), Sheet{config: cfg}, to)
		}
		recorded, readErr := store.HasFullSheet(t.Context(), cfg, c.documents)
		own, ownErr := os.ReadFile(to.last)
		if err := errors.Join(err, readErr, ownErr); err != nil {
			t.Fatal(err)
		}
		if strings.Contains(out.String()+string(own), secret) {
			t.Errorf("with the file %q, the output or the copy of the server has the token", file)
		}
		return out.String(), recorded
	}
	if printed, recorded := deliver(""); recorded || !strings.Contains(printed, "--sheet=FILE") {
		t.Errorf("a pipe counts as a full sheet (%t), or does not name the flag:\n%s", recorded, printed)
	}
	file := writeFile(t, filepath.Join(t.TempDir(), "recovery.txt"), Sheet{}.String())
	if err := os.Chmod(file, 0o644); err != nil {
		t.Fatal(err)
	}
	_, recorded := deliver(file)
	text, _ := os.ReadFile(file)
	info, err := os.Stat(file)
	if err != nil || info.Mode() != 0o600 || !recorded || !strings.Contains(string(text), "\n"+secret+"\n") {
		t.Errorf("got %v, %v, recorded %t:\n%s", info.Mode(), err, recorded, text)
	}
}

func TestUnsafeFilesForSheetAreRejected(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := os.Symlink(writeFile(t, dir+"/log", ""), dir+"/link"); err != nil {
		t.Fatal(err)
	}
	var next config.Config
	next.Snapshots.SharedDir = filepath.Dir(writeFile(t, dir+"/backups/a", ""))
	for file, want := range map[string]string{
		dir + "/link":                         "not a regular file",
		dir:                                   "not a regular file",
		dir + "/missing/sheet":                "no such file",
		writeFile(t, dir+"/notes", "my text"): "is no recovery sheet",
		dir + "/backups/sheet":                "must not be stored with the backups",
		dir + "/backups-sheet":                "<nil>",
	} {
		to, err := OpenSheet(config.Paths{}, file, io.Discard, io.Discard)
		if err == nil {
			err = to.CheckApart(t.Context(), next)
		}
		if !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v, want %q", file, err, want)
		}
	}
}

func TestSheetContainsCAButNoKeyOrProxyPassword(t *testing.T) {
	t.Parallel()
	block := func(kind string) string {
		return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: []byte(kind)}))
	}
	s := Sheet{ca: certificatesIn([]byte(block("PRIVATE KEY") + block("CERTIFICATE")))}
	s.config.S3 = config.S3{Bucket: "backups", Proxy: "http://user:hunter2@proxy"}
	text := s.String()
	if !strings.Contains(text, block("CERTIFICATE")) || strings.Contains(text, "PRIVATE") || strings.Contains(text, "hunter2") {
		t.Errorf("got\n%s", text)
	}
	s.token = "token"
	if !strings.Contains(s.String(), s.config.S3.Proxy) {
		t.Errorf("the full sheet lacks the proxy:\n%s", s)
	}
}
