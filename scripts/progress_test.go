package scripts

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/need"
)

const buildDemo = "KELP_PROGRESS_EVERY=0 scripts/progress demo go build -o demo ."

// newProgram returns a sandbox with a program, two of whose packages Go has never compiled.
func newProgram(t *testing.T) sandbox {
	t.Helper()
	need.Programs(t, "bash", "go")
	s := newSandbox(t, "progress")
	s.write("go.mod", "module example.test/demo\n\ngo 1.26\n")
	s.write("main.go", "package main\nimport \"example.test/demo/a\"\nfunc main() { println(a.Name) }\n")
	s.write("a/a.go", "package a\nimport \"example.test/demo/b\"\nvar Name = b.Name\n")
	s.write("b/b.go", fmt.Sprintf("package b\nvar Name = %q\n", s.dir))
	return s
}

func TestProgressCountsThePackagesThatAreNotCached(t *testing.T) {
	s := newProgram(t)
	dependencies, err := strconv.Atoi(strings.TrimSpace(s.mustRun("go build runtime; go list -deps ./a runtime | wc -l")))
	if err != nil {
		t.Fatal(err)
	}
	out := s.mustRun(buildDemo + "; ./demo")
	want := fmt.Sprintf(`^(\d+:\d\d demo\n)*(\S+ demo: %d of %[3]d packages compiled\n)+(\S+ demo: %[2]d of %d packages compiled\n)+(\S+ demo: %[3]d of %[3]d packages compiled, linking\n)+%s\n$`,
		dependencies-2, dependencies-1, dependencies, regexp.QuoteMeta(s.dir))
	if !regexp.MustCompile(want).MatchString(out) {
		t.Errorf("the build and the program printed\n%s\nwant %s", out, want)
	}
}

func TestProgressIsOneLineOnATerminal(t *testing.T) {
	need.Programs(t, "script", "stty")
	s := newProgram(t)
	out := s.mustRun("TERM=xterm script --quiet --return --command 'stty columns 30; " + buildDemo + "' /dev/null")
	const erase = "\r\x1b[K"
	if !strings.Contains(out, " of ") || strings.Contains(out, "\n") || !strings.HasSuffix(out, erase) {
		t.Errorf("want one line that is erased at the end, got %q", out)
	}
	for text := range strings.SplitSeq(out, erase) {
		if len(text) >= 30 {
			t.Errorf("the line %q wraps", text)
		}
	}
}

func TestProgressShowsErrorsOfTheCompiler(t *testing.T) {
	s := newProgram(t)
	s.write("b/b.go", "package b\nvar Name = missing\n")
	out, err := s.run(buildDemo)
	if err == nil || !strings.Contains(out, "undefined: missing") {
		t.Errorf("a build with an error: %v\n%s", err, out)
	}
}

func TestProgressNamesOnlyADownloadThatFails(t *testing.T) {
	s := newProgram(t)
	s.write("go.mod", "module example.test/demo\n\ngo 1.26\n\nrequire example.test/gone v1.0.0\n")
	sum := " h1:" + strings.Repeat("A", 43) + "=\n"
	s.write("go.sum", "example.test/gone v1.0.0"+sum+"example.test/gone v1.0.0/go.mod"+sum)
	s.write("gone.go", "package main\nimport _ \"example.test/gone\"\n")
	out, err := s.run("GOMODCACHE=$PWD/modules GOPROXY=file://$PWD/empty " + buildDemo)
	if err == nil || !strings.Contains(out, "example.test/gone@v1.0.0") || strings.Contains(out, "go: downloading") {
		t.Errorf("a build without its module: %v\n%s", err, out)
	}
}

func TestProgressKeepsInputOutputAndStatus(t *testing.T) {
	need.Programs(t, "bash")
	s := newSandbox(t, "progress")
	out := s.mustRun(`echo text | KELP_PROGRESS_EVERY=9999 scripts/progress step sh -c 'cat; printf "\n@\n*\n]$(echo x)\nlast" >&2; exit 7' >out || echo $?; cat out`)
	if want := "\n@\n*\n]x\nlast\n7\ntext\n"; out != want {
		t.Errorf("got %q, want %q", out, want)
	}
}
