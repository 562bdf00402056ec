package main

import (
	"os"
	"strings"
	"testing"
)

// summary has the names in a choice, without tests/rules.
type summary struct{ units, scenarios, main, later string }

func summarize(t *testing.T, repo checkout) summary {
	t.Helper()
	changes, err := repo.changes("main")
	must(t, err)
	code, err := readSource(repo)
	must(t, err)
	c := choose(testTable, code, changes)
	join := func(p picks) string { return strings.Join(p.names(), " ") }
	units, found := strings.CutSuffix(join(c.units), "tests/rules")
	if !found {
		t.Error("tests/rules was not chosen")
	}
	return summary{strings.TrimSpace(units), join(c.scenarios), join(c.main), join(c.later)}
}

func TestEachKindOfChangeGetsItsTests(t *testing.T) {
	const machine = "make test-vm  # TestMachine"
	site := summary{units: "pkg/middle pkg/site", scenarios: "TestSite"}
	for _, c := range []struct {
		name, script string
		want         summary
	}{
		{"unstaged", "edit pkg/site/site.go", site},
		{"staged", "edit pkg/site/site.go; git add .", site},
		{"committed", "edit pkg/site/site.go; git commit -am second", site},
		{"untracked", "echo package site >pkg/site/new.go", site},
		{"deleted", "rm pkg/site/more.go", site},
		{"renamed", "git mv pkg/site/more.go pkg/disk", summary{units: "pkg/disk pkg/middle pkg/site", scenarios: "TestDisk TestSite", later: machine}},
		{"ignored", "edit .build/file", summary{}},
		{"odd name", "edit 'pkg/site/pages/-ü \"$x\"\n*.md'; git add .", site},
		{"invalid Go", "echo 'func (' >>pkg/site/site.go", site},
		{"deleted package", "rm -r pkg/site", summary{units: "pkg/middle", scenarios: "TestSite"}},
		{"new subpackage", "edit pkg/site/sub/new.go", summary{main: "pkg/site/sub/new.go"}},
		{"covered by all", "edit pkg/top/top.go", summary{units: "pkg/top", main: "pkg/top"}},
		{"unit test", "edit pkg/site/site_test.go", summary{units: "pkg/site"}},
		{"testdata", "edit pkg/site/testdata/deep/main.go", summary{units: "pkg/site"}},
		{"embedded file", "edit 'pkg/site/a b.md'", site},
		{"embedded testdata", "edit pkg/fixtures/testdata/old", summary{units: "pkg/disk"}},
		{"embedded at the top", "edit install.sh", summary{units: "pkg/top", scenarios: "TestDisk"}},
		{"claimed directory", "edit examples/shop/app.yaml", summary{scenarios: "TestSite"}},
		{"unknown file", "edit examples/shop.yaml", summary{main: "examples/shop.yaml"}},
		{"modules", "edit go.mod", summary{units: "pkg/disk pkg/middle pkg/site pkg/top", main: "go.mod", later: "make conformance  # official"}},
		{"prose", "sed -i '1i More.' docs/page.md", summary{}},
		{"block", "sed -i s/df/du/ docs/page.md", summary{scenarios: "TestDisk"}},
		{"deleted page", "rm docs/page.md", summary{}},
		{"file that a test names", "edit docs/table.md", summary{units: "pkg/middle"}},
		{"file that a test finds", "edit docs/all/picture.svg", summary{units: "pkg/top"}},
		{"scenario", "sed -i s/1/3/ tests/e2e/site_test.go", summary{scenarios: "TestSite"}},
		{"comment in a scenario's file", "edit tests/e2e/site_test.go", summary{scenarios: "TestSite"}},
		{"constant of another scenario", "sed -i 's/= 2/= 3/' tests/e2e/site_test.go", summary{scenarios: "TestDisk"}},
		{"method", "sed -i s/Use/Fill/ tests/e2e/fill_test.go", summary{scenarios: "TestDisk"}},
		{"unfinished new scenario", "echo 'func TestNew() {' >>tests/e2e/fill_test.go", summary{scenarios: "TestNew"}},
		{"deleted scenario", "rm tests/e2e/disk_test.go", summary{}},
		{"scenario of another tier", "edit tests/e2e/machine_test.go", summary{later: machine}},
		{"setup of scenarios", "sed -i s/1/3/ tests/e2e/main_test.go", summary{main: "tests/e2e/main_test.go"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			repo := newRepository(t)
			shell(t, repo, c.script)
			if got := summarize(t, repo); got != c.want {
				t.Errorf("chose %+v, want %+v", got, c.want)
			}
		})
	}
}

func TestDryRunOnlySaysWhy(t *testing.T) {
	repo := newRepository(t)
	shell(t, repo, "edit pkg/site/site.go; edit pkg/disk/disk.go; edit 'a\nb'")
	var out strings.Builder
	cmd, err := prepare(repo, testTable, options{base: "HEAD", dryRun: true}, &out)
	must(t, err)
	want := "base: " + shell(t, repo, "git rev-parse HEAD")[:8] + ` (BASE=HEAD)
changed files: 3

unit tests:
  pkg/disk     has pkg/disk/disk.go
  pkg/middle   imports pkg/site
  pkg/site     has pkg/site/site.go
  tests/rules  checks the whole repository

scenarios:
  TestDisk  is about pkg/disk
  TestSite  is about pkg/site

the main scenarios, because of:
  "a\nb"  no single scenario claims it

affected, but not run:
  make test-vm  # TestMachine  is about pkg/disk

`
	if out.String() != want {
		t.Errorf("printed\n%s\nwant\n%s", &out, want)
	}
	if _, err := os.Stat(repo.path(results)); err == nil || cmd != nil {
		t.Errorf("a dry run wrote results, or runs %v", cmd)
	}
}
