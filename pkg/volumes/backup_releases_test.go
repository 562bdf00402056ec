package volumes

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/upgrade/formats/formatstest"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/restic"
	"github.com/kelp-project/kelp/pkg/volumes/restic/restictest"
	"github.com/kelp-project/kelp/tests/need"
)

func TestBackupOfEveryReleaseRestores(t *testing.T) {
	t.Parallel()
	need.PrivilegesIfRoot(t)
	program := restictest.Program(restictest.Shipped(t))
	for _, format := range formatstest.Since(3) {
		t.Run(fmt.Sprint(format), func(t *testing.T) { checkOldBackup(t, program, format) })
	}
}

func checkOldBackup(t *testing.T, program restic.Program, format int) {
	cfg := formatstest.Unpack(t, format, formatstest.Server)
	claim := fmt.Sprint("disk-first", format)
	formatstest.WithDocuments(t, cfg, func(documents *state.Store) {
		all, err := NewClient(documents).Repositories.List(t.Context())
		backups := repository.BackupsOf(all, func(r repository.Record) bool { return r.Claim == "old/"+claim })
		if err != nil || len(backups) != 1 {
			t.Fatalf("the claim has %d backups, want 1: %v", len(backups), err)
		}
		r := backups[0].Repository
		password, err := documents.Open(r.Document(), repository.PasswordField, r.Password)
		if err != nil {
			t.Fatal(err)
		}
		repo := restic.Repository{Program: program, URL: filepath.Join(cfg.SnapshotDir(), repository.Folder, r.Name), Password: string(password)}
		target := t.TempDir()
		if err := repo.Restore(t.Context(), backups[0].ID, target, restic.RestoreOptions{}); err != nil {
			t.Fatal(err)
		}
		got, err := os.ReadFile(filepath.Join(target, r.Volume+"_old_"+claim, formatstest.BackedUpFile))
		if err != nil || string(got) != formatstest.BackedUp {
			t.Errorf("the restored file contains %q, want %q: %v", got, formatstest.BackedUp, err)
		}
	})
}
