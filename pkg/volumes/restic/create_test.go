package restic

import (
	"crypto/rand"
	"os"
	"path/filepath"
	"testing"

	"github.com/kelp-project/kelp/pkg/volumes/restic/restictest"
)

var password = rand.Text()

// create stores the files of a new repository in its directory.
func create(r Repository) error {
	files, err := NewFiles(r.Password)
	for _, f := range files {
		path := filepath.Join(r.URL, f.Name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			return err
		}
		if err := os.WriteFile(path, f.Content, 0o600); err != nil {
			return err
		}
	}
	return err
}

func TestNewRepositoryOpensOnlyWithItsPassword(t *testing.T) {
	t.Parallel()
	r := Repository{Program: restictest.Program(restictest.Shipped(t)), URL: t.TempDir(), Password: rand.Text(), Urgent: true}
	other := r
	other.URL, other.Password = t.TempDir(), rand.Text()
	for _, repository := range []Repository{r, r, other} { // the first attempt leaves its key file
		if err := create(repository); err != nil {
			t.Fatal(err)
		}
	}
	dir := t.TempDir()
	shell(t, dir, "echo text >file")
	if err := r.Check(t.Context(), []string{mustBackUp(t, r, dir)}, "100%"); err != nil {
		t.Error(err)
	}
	shell(t, r.URL, "rm $(ls -t keys/* | head -n1)")
	if _, err := r.snapshots(t.Context(), nil); err != nil {
		t.Errorf("with the key file of the first attempt: %v", err)
	}
	shell(t, other.URL, "cp "+r.URL+"/config .")
	if _, err := other.snapshots(t.Context(), nil); err == nil {
		t.Error("two repositories have the same master key")
	}
	r.Password = rand.Text()
	if _, err := r.snapshots(t.Context(), nil); err == nil {
		t.Error("another password opens the repository")
	}
	if _, err := NewFiles("secret"); err == nil {
		t.Error("a password of a person is accepted")
	}
}
