package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/claims"
	"github.com/kelp-project/kelp/tests/need"
)

var testTable = claims.Table{
	Scenarios: []claims.Claim{
		{Name: "TestSite", Packages: []string{"pkg/site"}, Files: []string{"examples/shop"}},
		{Name: "TestDisk", Packages: []string{"pkg/disk"}, Files: []string{"install.sh"}},
		{Name: "TestMachine", Packages: []string{"pkg/disk"}, Command: "make test-vm"},
	},
	CoveredByAll:    []string{"pkg/top"},
	NotShipped:      []string{"pkg/fixtures"},
	WithoutScenario: []string{"docs"},
	Suites:          []claims.Claim{{Name: "official", Files: []string{"go.mod"}, Command: "make conformance"}},
	Readers:         []claims.Claim{{Name: "pkg/top", Files: []string{"docs/all"}}},
}

func importOf(dir string) string { return "import _ \"" + module + dir + "\"\n" }

// testFiles is a module in which top imports middle, and middle imports site.
var testFiles = map[string]string{
	".gitignore":                "/.build/\n",
	"go.mod":                    "module " + module + "\n",
	"embed.go":                  "package kelp\n//go:embed install.sh\nvar Script string\n",
	"docs/page.md":              "Prose.\n<!-- test: TestSite first -->\n```sh\nls\n```\n<!-- test: TestDisk second -->\n```sh\ndf\n```\n",
	"pkg/site/site.go":          "package site\n//go:embed pages \"a b.md\"\nvar pages embed.FS\n",
	"pkg/site/more.go":          "package site\n",
	"pkg/site/site_test.go":     "package site\n",
	"pkg/middle/middle.go":      "package middle\n" + importOf("/pkg/site"),
	"pkg/middle/middle_test.go": "package middle\nconst page, all = \"../../docs/table.md\", dir + \"/[^.]*\"\n",
	"pkg/top/top.go":            "package top\n" + importOf("/pkg/middle") + importOf(""),
	"pkg/top/top_test.go":       "package top\n",
	"pkg/disk/disk.go":          "package disk\n",
	"pkg/disk/disk_test.go":     "package disk\n" + importOf("/pkg/fixtures"),
	"pkg/fixtures/fixtures.go":  "package fixtures\n//go:embed testdata\nvar files embed.FS\n",
	"tests/e2e/main_test.go":    "//go:build e2e\n\npackage e2e\nvar short = 1\nfunc TestMain() { _ = short }\n",
	"tests/e2e/site_test.go":    "//go:build e2e\n\npackage e2e\nfunc TestSite() { size := 1; lib.Use(size) }\nconst size = 2\n",
	"tests/e2e/disk_test.go":    "//go:build e2e\n\npackage e2e\nfunc TestDisk() { lib.Run(func() { new(disk).fill() }) }\ntype disk struct{}\n",
	"tests/e2e/fill_test.go":    "//go:build e2e\n\npackage e2e\nfunc (*disk) fill() { lib.Use(size) }\n",
	"tests/e2e/machine_test.go": "//go:build vm\n\npackage e2e\nfunc TestMachine() {}\n",
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newRepository returns a repository with testFiles on the branch main, and with the branch work.
func newRepository(t *testing.T) checkout {
	t.Helper()
	need.Programs(t, "git")
	// The variables of a git hook would lead to kelp's repository, and those of make select tests.
	for _, variable := range os.Environ() {
		name, _, _ := strings.Cut(variable, "=")
		if strings.HasPrefix(name, "GIT_") || name == "MAKEFLAGS" || name == "RESUME" {
			t.Setenv(name, "")
			must(t, os.Unsetenv(name))
		}
	}
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	t.Setenv("GIT_CONFIG_SYSTEM", os.DevNull)
	repo := checkout(t.TempDir())
	for name, text := range testFiles {
		write(t, repo, name, text)
	}
	shell(t, repo, `git init -b main; git config user.name Test; git config user.email test@example.com
		git add .; git commit -m first; git switch -c work`)
	return repo
}

func write(t *testing.T, repo checkout, name, text string) {
	t.Helper()
	must(t, os.MkdirAll(filepath.Dir(repo.path(name)), 0o755))
	must(t, os.WriteFile(repo.path(name), []byte(text), 0o755))
}

// shell runs a script in the repository. Its function edit changes or creates a file.
func shell(t *testing.T, repo checkout, script string) string {
	t.Helper()
	cmd := exec.Command("sh", "-euc", `edit() { mkdir -p "$(dirname "$1")"; echo // >>"$1"; }; `+script)
	cmd.Dir = string(repo)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return strings.TrimSpace(string(out))
}
