package store

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
)

func TestFullSheetCountsOnlyForItsTokenAndPlace(t *testing.T) {
	t.Parallel()
	s := newBackedUp(t)
	documents := state.New(state.Options{Connect: func() (*clientv3.Client, error) { return s.client, nil }})
	expect := func(when string, cfg config.Config, want bool) {
		t.Helper()
		if got, err := HasFullSheet(t.Context(), cfg, documents); got != want || err != nil {
			t.Errorf("%s: got %t, %v", when, got, err)
		}
	}
	cfg := s.cfg
	cfg.S3 = config.Default().S3
	cfg.Snapshots.SharedDir = "/mnt/backups"
	expect("before the first sheet", cfg, false)

	token, err := SheetToken(cfg.Paths())
	s.must(err)
	s.must(RecordFullSheet(t.Context(), cfg, documents, token))
	expect("after it", cfg, true)
	stored, err := state.Get[json.RawMessage](t.Context(), documents, sheetDocument)
	s.must(err)
	if secret := token[strings.LastIndex(token, ".")+1:]; strings.Contains(string(stored), secret) {
		t.Errorf("the cluster state contains the token: %s", stored)
	}

	withOwnDir, moved := cfg, cfg
	withOwnDir.Snapshots.Dir = "/srv/own"
	moved.Snapshots.SharedDir = "/mnt/other"
	expect("on a server with its own directory", withOwnDir, true)
	expect("with another directory", moved, false)
	expect("with a bucket", s.cfg, false)

	s.must(os.WriteFile(cfg.Paths().TokenFile, []byte(token+"0\n"), 0o600))
	expect("after a rotation", cfg, false)
}
