//go:build e2e

package e2e

import (
	"debug/buildinfo"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/internal/plan"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// licensedPart matches a part in the output of kelp licenses that has a text.
var licensedPart = regexp.MustCompile(`(?m)^(\S+ \S+) \(in (.*)\)\n    .*: text \d+$`)

// The notices are generated from the source. This test compares them with what the linker has
// recorded in the programs, and with the embedded images.
func TestLicensesCoverAllThatIsShipped(t *testing.T) {
	plan.Declare(t, plan.Needs{Hosts: 1, Limit: 5 * time.Minute})
	if os.Getenv("KELP_BIN") != "" {
		t.Skip("the binary under test is not the one that make build creates")
	}
	out, err := exec.CommandContext(t.Context(), scenario.Env.Binary, "licenses").CombinedOutput()
	if err != nil {
		t.Fatalf("kelp licenses: %v\n%s", err, out)
	}
	notices := string(out)
	partsOf := map[string][]string{}
	for _, match := range licensedPart.FindAllStringSubmatch(notices, -1) {
		for program := range strings.SplitSeq(match[2], ", ") {
			partsOf[program] = append(partsOf[program], match[1])
		}
	}
	for _, path := range shippedPrograms(t) {
		checkLicensedParts(t, path, partsOf[filepath.Base(path)])
	}
	checkPartsOfRestic(t, partsOf["restic"])
	images, err := filepath.Glob("../../pkg/node/images/embedded/*.tar")
	if err != nil || len(images) == 0 {
		t.Fatalf("found no embedded images: %v", err)
	}
	for _, path := range images {
		name := strings.TrimSuffix(filepath.Base(path), ".tar")
		if partsOf[name] == nil && partsOf["kelp-"+name] == nil {
			t.Errorf("kelp licenses lacks the program of the image %s", name)
		}
	}
	for _, title := range []string{"Apache License", "GNU GENERAL PUBLIC LICENSE", "GNU LESSER GENERAL PUBLIC LICENSE", "Mozilla Public License"} {
		if !strings.Contains(notices, title) {
			t.Errorf("kelp licenses lacks the text of the %s", title)
		}
	}
}

// checkPartsOfRestic compares the parts of restic with those that Debian's package names.
func checkPartsOfRestic(t *testing.T, listed []string) {
	t.Helper()
	control, err := os.ReadFile("../../.build/restic/" + runtime.GOARCH + "/control/restic")
	if err != nil {
		t.Fatal(err)
	}
	want := []string{"restic ", "libc6 ", "golang-github-restic-chunker "}
	_, builtUsing, _ := strings.Cut(string(control), "\nBuilt-Using:")
	for _, source := range regexp.MustCompile(`(\S+) \(= (\S+)\)`).FindAllStringSubmatch(builtUsing, -1) {
		want = append(want, source[1]+" "+source[2])
	}
	for _, start := range want {
		if !slices.ContainsFunc(listed, func(part string) bool { return strings.HasPrefix(part, start) }) {
			t.Errorf("kelp licenses lacks %s of restic", start)
		}
	}
}

// shippedPrograms returns the paths of the binary and of the programs that were built for it.
func shippedPrograms(t *testing.T) []string {
	t.Helper()
	paths := []string{scenario.Env.Binary}
	for _, dir := range []string{"payload", "images"} {
		err := filepath.WalkDir("../../.build/programs/"+dir, func(path string, entry fs.DirEntry, err error) error {
			if err == nil && entry.Type().IsRegular() {
				paths = append(paths, path)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return paths
}

func checkLicensedParts(t *testing.T, program string, listed []string) {
	t.Helper()
	hasLibc := slices.ContainsFunc(listed, func(part string) bool { return strings.HasPrefix(part, "libc6-dev ") })
	info, err := buildinfo.ReadFile(program)
	usesC := err != nil || strings.Contains(info.String(), "CGO_ENABLED=1")
	if usesC && !hasLibc {
		t.Errorf("kelp licenses lacks the C library of %s: add the program to scripts/debian-parts", program)
	}
	if err != nil {
		return // not written in Go
	}
	for _, module := range append(info.Deps, &info.Main) {
		if module.Replace != nil {
			module = module.Replace
		}
		isOwn := strings.HasPrefix(module.Path, "github.com/kelp-project/kelp")
		if !isOwn && !slices.Contains(listed, module.Path+" "+module.Version) {
			t.Errorf("kelp licenses lacks %s %s of %s", module.Path, module.Version, program)
		}
	}
}
