package store

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/upgrade/formats/formatstest"
	"github.com/kelp-project/kelp/pkg/volumes/catalog"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/restic"
	"github.com/kelp-project/kelp/pkg/volumes/restic/restictest"
	"github.com/kelp-project/kelp/tests/need"
)

// A machine that has only the token and the directory gets the volumes of its first snapshot back.
func TestDirectoryOfEveryReleaseOpens(t *testing.T) {
	t.Parallel()
	need.PrivilegesIfRoot(t)
	program := restictest.Program(restictest.Shipped(t))
	for _, format := range formatstest.Since(7) {
		t.Run(fmt.Sprint(format), func(t *testing.T) { checkOldDirectory(t, program, format) })
	}
}

func checkOldDirectory(t *testing.T, program restic.Program, format int) {
	old := formatstest.Unpack(t, format, formatstest.Troubled)
	dir := filepath.Join(old.DataDir, formatstest.BackupsDir)
	snapshots, err := Dir(dir).List()
	if err != nil || len(snapshots) != 2 {
		t.Fatalf("the directory has the snapshots %+v, want two: %v", snapshots, err)
	}
	cfg := formatstest.Machine(t, t.TempDir())
	cfg.TokenFile = old.Paths().TokenFile
	first := recoverKeys(t, cfg, snapshots[0].Location)
	if first.Format != format || first.VolumeSet() == "" || first.LacksVolumes() {
		t.Fatalf("the snapshot has format %d and the volumes %+v", first.Format, first.Volumes)
	}

	catalogs := catalog.New(cfg.Paths(), nil, repository.NewStores(nil))
	entries, err := catalogs.Read(t.Context(), repository.Location{Server: cfg.Node.Name, Path: dir})
	if err != nil {
		t.Fatal(err)
	}
	restored := map[string]string{}
	for _, e := range entries {
		if e.Err != nil {
			t.Fatal(e.Err)
		}
		if saved, found := e.Record.InSet(first.VolumeSet()); found {
			repo := restic.Repository{Program: program, URL: filepath.Join(dir, repository.Folder, e.Record.Name), Password: e.Password}
			restored[e.Record.Claim] = readBackedUpFile(t, repo, saved.ID, e.Record)
		}
	}
	for _, claim := range []string{formatstest.TornClaim, formatstest.RecreatedClaim} {
		if restored[claim] != formatstest.BackedUp {
			t.Errorf("the backup of %s contains %q, want %q", claim, restored[claim], formatstest.BackedUp)
		}
	}
}

func readBackedUpFile(t *testing.T, repo restic.Repository, id string, of repository.Record) string {
	t.Helper()
	target := t.TempDir()
	if err := repo.Restore(t.Context(), id, target, restic.RestoreOptions{}); err != nil {
		t.Fatal(err)
	}
	directory := of.Volume + "_" + strings.Replace(of.Claim, "/", "_", 1)
	content, err := os.ReadFile(filepath.Join(target, directory, formatstest.BackedUpFile))
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}
