package rules

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"golang.org/x/mod/semver"
)

var required = regexp.MustCompile(`(?m)^(?:require )?\t?([^\s/]+\.[^\s]+) (v\S+)`)

var replaced = regexp.MustCompile(`(?m)=> (\S+) (v\S+)`)

// versions returns the versions of the modules that a go.mod requires, or of their replacements.
func versions(t *testing.T, path string) map[string]string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	found := map[string]string{}
	for _, m := range required.FindAllStringSubmatch(string(text), -1) {
		found[m[1]] = m[2]
	}
	for _, m := range replaced.FindAllStringSubmatch(string(text), -1) {
		found[m[1]] = m[2]
	}
	if len(found) < 10 {
		t.Fatalf("found %d modules in %s: this test reads it wrongly", len(found), path)
	}
	return found
}

// embeddedModules are the modules in scripts/modules whose programs are shipped with kelp.
var embeddedModules = []string{"cni", "coredns", "runc"}

// Go selects the toolchain for each module. With a lower version, a program may be built with the older Go
// of the machine, and contain the vulnerabilities of its standard library.
func TestEmbeddedProgramsUseKelpsToolchain(t *testing.T) {
	t.Parallel()
	line := func(dir string) string {
		text, err := os.ReadFile(filepath.Join(root, dir, "go.mod"))
		if err != nil {
			t.Fatal(err)
		}
		return string(regexp.MustCompile(`(?m)^go .*`).Find(text))
	}
	want := line(".")
	for _, name := range embeddedModules {
		if dir := filepath.Join("scripts", "modules", name); line(dir) != want {
			t.Errorf("%s/go.mod lacks the line %q of kelp's go.mod", dir, want)
		}
	}
}

// A package of another version is compiled again, with all packages that import it. Kubernetes'
// libraries alone take minutes.
func TestEmbeddedProgramsUseKelpsModules(t *testing.T) {
	t.Parallel()
	kelp := versions(t, filepath.Join(root, "go.mod"))
	for _, name := range embeddedModules {
		dir := filepath.Join("scripts", "modules", name)
		for path, version := range versions(t, filepath.Join(root, dir, "go.mod")) {
			// Some programs require a newer version than kelp.
			if want := kelp[path]; want != "" && semver.Compare(version, want) < 0 {
				t.Errorf("%s requires %s %s, and kelp %s: run go get %s@%s && go mod tidy in %s", dir, path, version, want, path, want, dir)
			}
		}
	}
}

// unreachable are modules that packages of kelp's dependencies import for features that kelp does not
// offer. They are large.
var unreachable = map[string]string{
	"github.com/t4db/":        "a driver of kine: import only the drivers of the databases that kelp supports",
	"github.com/nats-io/":     "a driver of kine: import only the drivers of the databases that kelp supports",
	"github.com/onsi/ginkgo/": "a test framework",
}

func TestKelpContainsOnlyWhatItUses(t *testing.T) {
	t.Parallel()
	for path := range linked(t) {
		if path == "plugin" {
			t.Error("kelp contains the package plugin, with which the linker keeps unused code: check TAGS in the Makefile")
		}
		for prefix, reason := range unreachable {
			if strings.HasPrefix(path, prefix) {
				t.Errorf("kelp contains %s, %s", path, reason)
			}
		}
	}
}
