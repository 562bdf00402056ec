package main

import (
	"io"
	"strings"
	"testing"
)

func TestDefaultBaseIsWhereTheBranchLeftMain(t *testing.T) {
	for _, c := range []struct{ name, script, branch string }{
		{"main has moved on", "git switch main; edit go.mod; git commit -am other; git switch work", "main"},
		{"commits on main", "git remote add origin .; git fetch origin; git switch main; git merge work", "origin/main"},
		{"pushed branch", "git remote add origin .; git fetch origin; git branch -u origin/work", "origin/main"},
		{"another name", "git branch -m main trunk; git branch -u trunk", "@{upstream}"},
	} {
		t.Run(c.name, func(t *testing.T) {
			repo := newRepository(t)
			want := shell(t, repo, "git rev-parse HEAD")
			shell(t, repo, "edit embed.go; git commit -am second; "+c.script)
			got, err := repo.base("")
			must(t, err)
			if got.commit != want || !strings.Contains(got.origin, "with "+c.branch) {
				t.Errorf("the base is %+v, want %s from %s", got, want, c.branch)
			}
		})
	}
}

func TestMistakesAreExplained(t *testing.T) {
	for _, c := range []struct{ name, script, dir, base, want string }{
		{name: "unknown base", base: "nothing", want: `BASE="nothing" is not a commit`},
		{name: "option", base: "--all", want: "is not a commit"},
		{name: "range", base: "main..work", want: "is not a commit"},
		{name: "exclusion", base: "^main", want: "is not a commit"},
		{name: "no main branch", script: "git branch -D main", want: "set BASE=commit"},
		{name: "archive", script: "rm -rf .git", want: "run make test"},
		{name: "archive in another repository", dir: "pkg", want: "run make test"},
		{name: "invalid package", script: "cp -r pkg/site 'pkg/site copy'", want: "rename the directory"},
	} {
		t.Run(c.name, func(t *testing.T) {
			repo := newRepository(t)
			shell(t, repo, c.script)
			_, err := prepare(checkout(repo.path(c.dir)), testTable, options{base: c.base}, io.Discard)
			if err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %v, want an error with %q", err, c.want)
			}
		})
	}
}

func TestMissingGitIsExplained(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	_, err := checkout(t.TempDir()).base("HEAD")
	if err == nil || !strings.Contains(err.Error(), "without git") {
		t.Errorf("got %v, want advice for a machine without git", err)
	}
}

func TestNothingRunsWithoutChanges(t *testing.T) {
	var out strings.Builder
	cmd, err := prepare(newRepository(t), testTable, options{}, &out)
	must(t, err)
	if cmd != nil || !strings.Contains(out.String(), "no file differs") {
		t.Errorf("runs %v, and printed\n%s", cmd, &out)
	}
}
