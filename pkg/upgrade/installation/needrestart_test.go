package installation

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

func TestUpgradeAddsRuleForNeedrestartThatARollbackKeeps(t *testing.T) {
	t.Parallel()
	root := t.TempDir()
	rule := root + needrestartRule
	old, next := versionAt(t, root, defaultBin, first), versionAt(t, root, defaultBin, second)
	delete(old.files.(fstest.MapFS), needrestartName)
	install(t, old, 252)
	must(t, old.Confirm(t.Context()), os.MkdirAll(filepath.Dir(rule), 0o755))
	must(t, old.Adopt(t.Context(), next.files, old.program, first), next.Confirm(t.Context()))
	added, mode := readRegular(rule)
	if !strings.Contains(added, "override_rc") || mode != 0o644 {
		t.Errorf("after the upgrade, the rule is %q with mode %s", added, mode)
	}
	must(t, old.RestoreFiles(t.Context(), first))
	if text, _ := readRegular(rule); text != added {
		t.Errorf("after the rollback, the rule is %q", text)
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
