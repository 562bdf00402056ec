package rules

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// rowsOfAreas reads the picture of the areas in the design page. The highest row is 1.
func rowsOfAreas(t *testing.T) map[string]int {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, "docs", "internals", "design.md"))
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(text), "\n## Packages\n")
	_, picture, _ := strings.Cut(section, "```text\n")
	picture, _, _ = strings.Cut(picture, "```")
	rows := map[string]int{}
	for i, line := range strings.Split(picture, "\n") {
		areas, _, _ := strings.Cut(line, "│")
		for area := range strings.FieldsSeq(areas) {
			rows[area] = i + 1
		}
	}
	return rows
}

// areaOf returns the area of a directory, or "" if it is not below pkg.
func areaOf(dir string) string {
	below, found := strings.CutPrefix(dir, "pkg/")
	if !found {
		return ""
	}
	area, _, _ := strings.Cut(below, "/")
	return area
}

func TestAreasImportOnlyLowerOnes(t *testing.T) {
	t.Parallel()
	rows, exists := rowsOfAreas(t), map[string]bool{}
	for _, s := range sources(t) {
		from := areaOf(s.dir)
		if from == "" || s.test() {
			continue
		}
		exists[from] = true
		if rows[from] == 0 {
			t.Fatalf("the picture in docs/internals/design.md lacks the area %s", from)
		}
		for _, imported := range s.imports() {
			to := areaOf(imported)
			if to != "" && to != from && rows[to] <= rows[from] {
				t.Errorf("%s imports %s, which is not in a lower row of docs/internals/design.md: pass in a value or a function", s.path, imported)
			}
		}
	}
	for area := range rows {
		if !exists[area] {
			t.Errorf("the picture in docs/internals/design.md has the area %s, which does not exist", area)
		}
	}
}

func TestOnePackageWatchesFiles(t *testing.T) {
	t.Parallel()
	for _, s := range sources(t) {
		if !s.test() && s.dir != "pkg/internal/watch" && strings.Contains(s.text, `"github.com/fsnotify/fsnotify"`) {
			t.Errorf("%s imports fsnotify: use pkg/internal/watch, which handles lost events and busy directories", s.path)
		}
	}
}

// The exceptions set the condition, wait for its message, or copy it.
func TestOnePackageReadsWhetherNodesAreReady(t *testing.T) {
	t.Parallel()
	allowed := []string{"pkg/internal/nodefacts/nodefacts.go", "pkg/cluster/failover/replace.go", "pkg/node/kubelet/component.go", "pkg/internal/nodecache/trim.go"}
	for _, s := range sources(t) {
		product := strings.HasPrefix(s.path, "pkg/") && !s.test()
		reads := strings.Contains(s.text, "corev1.NodeReady") || strings.Contains(s.text, "IsNodeReady(")
		if product && reads && !slices.Contains(allowed, s.path) {
			t.Errorf("%s reads the condition Ready of a Node: use pkg/internal/nodefacts", s.path)
		}
	}
}

// What status, alerts and metrics say must not depend on the doctor's search for causes.
func TestOnlyCommandsImportTheDoctor(t *testing.T) {
	t.Parallel()
	const doctor = "pkg/admin/doctor"
	for _, s := range sources(t) {
		if s.test() || s.dir == "pkg/cli" || s.dir == "pkg/admin/supportbundle" || strings.HasPrefix(s.dir, doctor) {
			continue
		}
		for _, imported := range s.imports() {
			if strings.HasPrefix(imported, doctor) {
				t.Errorf("%s imports %s: take the verdicts from pkg/admin/issue", s.path, imported)
			}
		}
	}
}
