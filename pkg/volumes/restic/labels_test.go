package restic

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/tests/need"
)

// The lines are those of restic 0.17, which no test host with SELinux could print.
func TestRestoreToleratesLabelsOfSELinux(t *testing.T) {
	t.Parallel()
	const (
		asText = "ignoring error for /data/a: xattr.LRemove /t/data/a security.selinux: permission denied"
		asJSON = `{"message_type":"error","error":{"message":"xattr.LRemove /t/data security.selinux: permission denied"},"during":"restore","item":"/data"}`
		full   = "ignoring error for /data/xattr.LRemove a security.selinux: permission denied: no space left on device"
	)
	for text, want := range map[string]bool{
		asText + "\n" + asJSON + "\nFatal: There were 2 errors": true,
		asText + "\n" + full + "\nFatal: There were 2 errors":   false,
		asText + "\nFatal: unable to open repository":           false,
		"Fatal: There were 0 errors":                            false,
	} {
		var out output
		for line := range strings.SplitSeq(text, "\n") {
			out.complaint([]byte(line))
		}
		if out.onlyLabelsStayed() != want {
			t.Errorf("%q is tolerated: %t", text, !want)
		}
	}
}

func TestRestoreLeavesLabelOfSELinuxAlone(t *testing.T) {
	t.Parallel()
	const program = "../../../.build/restic/0.18"
	need.Programs(t, program)
	need.Privileges(t)
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	path, err := filepath.Abs(program)
	check(err)
	repo := Repository{Program: Program{Path: path, minor: 18}, URL: t.TempDir(), Password: "secret"}
	source := filepath.Join(t.TempDir(), "data")
	target := t.TempDir()
	check(os.Mkdir(source, 0o700))
	check(repo.Init(t.Context()))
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
