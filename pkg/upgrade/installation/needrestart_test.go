package installation

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

func TestUpgradeAddsRuleForNeedrestartAndRollbackRemovesIt(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	rule := root + needrestartRule
	old, next := versionAt(t, root, defaultBin, first), versionAt(t, root, defaultBin, second)
	delete(old.files.(fstest.MapFS), needrestartName)
	install(t, old, 252)
	must(t, os.MkdirAll(filepath.Dir(rule), 0o755))
	for range 2 {
		must(t, old.Confirm(t.Context()), next.Confirm(t.Context()), next.Confirm(t.Context()))
		if text, mode := readRegular(rule); !strings.Contains(text, "override_rc") || mode != 0o644 {
			t.Errorf("after the upgrade, the rule is %q with mode %s", text, mode)
		}
		must(t, next.RestoreFiles(t.Context(), first))
		if atomicfile.Exists(rule) {
			t.Error("the rule stays with a version whose uninstall script does not remove it")
		}
	}
}

func TestRuleForNeedrestartIsAddedOnlyWhereItIsMissing(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	rule := root + needrestartRule
	installed := versionAt(t, root, defaultBin, first)
	install(t, installed, 252)
	must(t, installed.Confirm(t.Context()))
	if atomicfile.Exists(filepath.Dir(rule)) {
		t.Error("a machine without needrestart has its directory")
	}
	must(t, os.MkdirAll(filepath.Dir(rule), 0o755), versionAt(t, root, "/home/me/bin", first).Confirm(t.Context()))
	if atomicfile.Exists(rule) {
		t.Error("a program without an uninstall script has added the rule")
	}
	must(t, installed.Confirm(t.Context()))
	if !atomicfile.Exists(rule) {
		t.Error("the start after the installation of needrestart has not added the rule")
	}
	must(t, os.WriteFile(rule, nil, 0o644), versionAt(t, root, defaultBin, second).Confirm(t.Context()))
	if text, _ := readRegular(rule); text != "" {
		t.Error("the empty file of the user was replaced")
	}
}
