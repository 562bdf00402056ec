package rules

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// layer is a row of the package table in docs/internals/design.md: a package with the packages below it
// that have no row of their own.
type layer struct {
	name    string
	imports []string
	any     bool // imports all packages above it
}

var quoted = regexp.MustCompile("`([^`]+)`")

// layers reads the package table, lowest layer first.
func layers(t *testing.T) []layer {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(root, "docs", "internals", "design.md"))
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(text), "\n## Packages\n")
	section, _, _ = strings.Cut(section, "\n## ")
	var list []layer
	for line := range strings.Lines(section) {
		cells := strings.Split(line, "|")
		if len(cells) != 5 || !strings.Contains(cells[1], "`") {
			continue
		}
		l := layer{name: quoted.FindStringSubmatch(cells[1])[1], any: strings.TrimSpace(cells[3]) == "any"}
		for _, m := range quoted.FindAllStringSubmatch(cells[3], -1) {
			l.imports = append(l.imports, m[1])
		}
		list = append(list, l)
	}
	if len(list) < 20 {
		t.Fatalf("found %d rows in the package table of docs/internals/design.md: this test reads the wrong section", len(list))
	}
	return list
}

// layerOf returns the index of the row that a package belongs to, or -1.
func layerOf(list []layer, dir string) int {
	found := -1
	for i, l := range list {
		if (dir == l.name || strings.HasPrefix(dir, l.name+"/")) && (found < 0 || len(l.name) > len(list[found].name)) {
			found = i
		}
	}
	return found
}

func TestPackagesImportWhatTheDesignLists(t *testing.T) {
	t.Parallel()
	list := layers(t)
	used := map[string]bool{}
	for _, s := range sources(t) {
		dir, ours := strings.CutPrefix(s.dir, "pkg/")
		if !ours || s.test() || strings.Contains(dir+"/", "internal/") {
			continue
		}
		from := layerOf(list, dir)
		if from < 0 {
			t.Errorf("%s: the package table in docs/internals/design.md has no row for %s", s.path, dir)
			continue
		}
		for _, i := range s.imports() {
			i, ours := strings.CutPrefix(i, "pkg/")
			to := layerOf(list, i)
			if !ours || i == "apis" || strings.Contains(i, "internal/") || to == from {
				continue
			}
			if to >= 0 && list[from].any && to < from {
				continue
			}
			if to < 0 || !slices.Contains(list[from].imports, list[to].name) {
				t.Errorf("%s imports %s, which the package table in docs/internals/design.md does not list for %s: pass a value or a small interface instead", s.path, i, list[from].name)
				continue
			}
			used[list[from].name+" "+list[to].name] = true
		}
	}
	for n, l := range list {
		for _, i := range l.imports {
			if !used[l.name+" "+i] {
				t.Errorf("docs/internals/design.md: %s no longer imports %s: remove it from the package table", l.name, i)
			}
			if !slices.ContainsFunc(list[:n], func(lower layer) bool { return lower.name == i }) {
				t.Errorf("docs/internals/design.md: %s imports %s, which is not above it in the package table: imports go to lower layers only", l.name, i)
			}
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
