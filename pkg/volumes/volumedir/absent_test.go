package volumedir

import (
	"os"
	"path/filepath"
	"testing"
)

func TestNewVolumeInspectsOnlyOneOther(t *testing.T) {
	t.Parallel()
	s := storageWith(t, "provision mark")
	// Inspecting a link to itself fails.
	loop := "pvc-f" + name[len("pvc-f"):]
	if err := os.Symlink(loop, filepath.Join(s.dir, loop)); err != nil {
		t.Fatal(err)
	}
	if _, err := s.List(); err == nil {
		t.Error("the second volume can be inspected")
	}
	if err := s.CheckDisk(); err != nil {
		t.Errorf("the check goes on after a volume that is present: %v", err)
	}
}
