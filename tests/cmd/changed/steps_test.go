package main

import (
	"io"
	"os"
	"testing"

	"github.com/kelp-project/kelp/tests/need"
)

// recordingMakefile has steps that record their tests. Lint fails while .build/broken exists.
const recordingMakefile = `
changed-lint: ; printf 'lint;' >>.build/ran; test ! -e .build/broken
changed-unit: ; printf '%s;' "$$CHANGED_PACKAGES" >>.build/ran
changed-e2e: ; printf '%s;' "$$CHANGED_SCENARIOS" >>.build/ran
changed-main: ; printf 'main;' >>.build/ran
`

func TestStepsRunUntilTheirTestsHavePassed(t *testing.T) {
	need.Programs(t, "make", "bash")
	repo := newRepository(t)
	script, err := os.ReadFile("../../../scripts/steps")
	must(t, err)
	write(t, repo, "scripts/steps", string(script))
	write(t, repo, "Makefile", recordingMakefile)
	shell(t, repo, "git add .; git commit -m steps; edit .build/results/lint/result")

	for _, run := range []struct {
		name, script, want string
		resume, fails      bool
	}{
		{name: "failure", script: "edit pkg/disk/disk.go; edit .build/broken", fails: true, want: "lint;pkg/disk tests/rules;^(TestDisk)$;"},
		{name: "fix", script: "rm .build/broken", resume: true, want: "lint;"},
		{name: "fix with more tests", script: "edit examples/shop/app; edit unknown", resume: true, want: "^(TestDisk|TestSite)$;main;"},
		{name: "new run", script: "rm unknown", want: "lint;pkg/disk tests/rules;^(TestDisk|TestSite)$;"},
		{name: "step that passed in an older run", script: "edit unknown", resume: true, want: "main;"},
		{name: "no scenarios", script: "git stash -u; edit pkg/top/top_test.go", want: "lint;pkg/top tests/rules;"},
	} {
		shell(t, repo, ": >.build/ran; "+run.script)
		cmd, err := prepare(repo, testTable, options{base: "HEAD", resume: run.resume}, io.Discard)
		must(t, err)
		out, err := cmd.CombinedOutput()
		if got := shell(t, repo, "cat .build/ran"); got != run.want || (err != nil) != run.fails {
			t.Fatalf("%s: ran %q with the error %v, want %q\n%s", run.name, got, err, run.want, out)
		}
	}
	if _, err := os.Stat(repo.path(results + "lint/result")); err != nil {
		t.Errorf("the result of another tier is lost: %v", err)
	}
}
