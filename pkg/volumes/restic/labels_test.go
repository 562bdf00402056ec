package restic

import (
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/volumes/restic/restictest"
	"github.com/kelp-project/kelp/tests/need"
)

func TestRestoreLeavesLabelOfSELinuxAlone(t *testing.T) {
	t.Parallel()
	need.Privileges(t)
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	repo := Repository{Program: restictest.Program(restictest.Shipped(t)), URL: t.TempDir(), Password: password}
	source := filepath.Join(t.TempDir(), "data")
	target := t.TempDir()
	check(os.Mkdir(source, 0o700))
	check(create(repo))
	snapshot, err := repo.Backup(t.Context(), source)
	check(err)
	// On a host with SELinux, the kernel labels each new file.
	check(os.Mkdir(target+"/data", 0o700))
	if err := unix.Setxattr(target+"/data", selinuxLabel, []byte("system_u:object_r:var_lib_t:s0"), 0); err != nil {
		need.Missing(t, "needs a file system that stores labels: %v", err)
	}
	check(repo.Restore(t.Context(), snapshot.ID, target, RestoreOptions{}))
	if _, err := unix.Getxattr(target+"/data", selinuxLabel, nil); err != nil {
		t.Errorf("restic has removed the label: %v", err)
	}
}
