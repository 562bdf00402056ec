package installation

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"testing/fstest"

	"github.com/kelp-project/kelp"
	"github.com/kelp-project/kelp/packaging"
	"github.com/kelp-project/kelp/pkg/internal/child"
	"github.com/kelp-project/kelp/pkg/process/bootguard"
)

const first, second = "v1.37.3+kelp1", "v1.37.3+kelp2"

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// versionAt returns a version whose files end with its name.
func versionAt(t *testing.T, root, bin, version string) Installation {
	files := fstest.MapFS{}
	for _, p := range places(bin) {
		text, err := fs.ReadFile(packaging.FS, p.name)
		must(t, err)
		files[p.name] = &fstest.MapFile{Data: append(text, "# "+version+"\n"...)}
	}
	reload := func(context.Context) error { return nil }
	return Installation{store: bootguard.Store{Dir: root + "/upgrade"}, version: version, program: bin + "/kelp", root: root, files: files, reload: reload}
}

// install runs the function of install.sh that writes the files.
func install(t *testing.T, i Installation, systemd int) {
	function := regexp.MustCompile(`(?ms)^stage_packaging\(\) \{.*?^\}`).FindString(kelp.InstallScript)
	for init, target := range map[string]string{"systemd": "/etc/systemd/system/kelp.service", "openrc": "/etc/init.d/kelp"} {
		work := t.TempDir()
		must(t, os.CopyFS(work+"/files", i.files))
		script := fmt.Sprintf(`work=$1 root=$2 bin=$3 init=%s service=kelp
systemctl() { echo systemd %d; }
service_file() { echo %s; }
stage() { install -D -m "$3" "$1" "$root$2"; }
%s
stage_packaging`, init, systemd, target, function)
		_, err := child.Output(t.Context(), "sh", "-ec", script, "sh", work, i.root, filepath.Dir(i.program))
		must(t, err)
	}
}

func filesOf(i Installation) (all string) {
	for _, p := range places(filepath.Dir(i.program)) {
		text, mode := readRegular(i.root + p.path)
		all += fmt.Sprintln(p.path, mode, text)
	}
	return all
}

func TestUpgradeLeavesTheFilesThatInstallScriptWould(t *testing.T) {
	t.Parallel()
	for bin, systemd := range map[string]int{defaultBin: 252, "/opt/bin": 257} {
		root := t.TempDir()
		old, next, fresh := versionAt(t, root, bin, first), versionAt(t, root, bin, second), versionAt(t, t.TempDir(), bin, second)
		install(t, old, systemd)
		install(t, fresh, systemd)
		before := filesOf(old)
		must(t, old.Confirm(t.Context()), next.Confirm(t.Context()), next.Confirm(t.Context()))
		if filesOf(next) != filesOf(fresh) {
			t.Errorf("%s: the files differ from those of a new installation", bin)
		}
		must(t, next.RestoreFiles(t.Context(), first), next.RestoreFiles(t.Context(), first))
		if filesOf(old) != before {
			t.Errorf("%s: the way back has not restored the files", bin)
		}
		must(t, old.Confirm(t.Context()), old.Adopt(t.Context(), next.files, old.program, first))
		if filesOf(next) != filesOf(fresh) {
			t.Errorf("%s: the new version would start with other files", bin)
		}
		must(t, old.RestoreFiles(t.Context(), first))
		if filesOf(old) != before {
			t.Errorf("%s: a failed start has left its files", bin)
		}
	}
}

func TestFilesOfUsersAndOtherProgramsStay(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	old := versionAt(t, root, defaultBin, first)
	install(t, old, 252)
	before := filesOf(old)
	must(t, old.Confirm(t.Context()), versionAt(t, root, "/home/me/bin", second).Confirm(t.Context()))
	if filesOf(old) != before {
		t.Error("a program in another directory has replaced the files")
	}
	unit := root + "/etc/systemd/system/kelp.service"
	text, _ := readRegular(unit)
	must(t, os.WriteFile(unit, []byte(text+"Nice=5\n"), 0o644), versionAt(t, root, defaultBin, second).Confirm(t.Context()))
	if now, _ := readRegular(unit); now != text+"Nice=5\n" {
		t.Error("the user's unit was replaced")
	}
}

func TestMachineRemembersTheVersionThatItHasLeft(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	old, next := versionAt(t, root, defaultBin, first), versionAt(t, root, defaultBin, second)
	must(t, next.Confirm(t.Context()))
	for range 3 { // before its confirmation, and after later starts
		if left := old.Describe().Left; len(left) != 1 || left[0].Version != second || left[0].ByUpgrade {
			t.Errorf("it has left %+v", left)
		}
		must(t, old.Confirm(t.Context()))
	}
	if left := next.Describe().Left; len(left) > 0 {
		t.Errorf("with that version again, it has left %+v", left)
	}
}
