package main

import (
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"testing/fstest"
)

// generate runs the command on a directory with the files. In the input, @ stands for that directory
// and spaces for tabs.
func generate(t *testing.T, files map[string]string, input string) (string, error) {
	t.Helper()
	all := map[string]string{"LICENSE": "own terms\n", "go/LICENSE": "terms of Go\n"}
	maps.Copy(all, files)
	tree := fstest.MapFS{}
	for name, text := range all {
		tree[name] = &fstest.MapFile{Data: []byte(text)}
	}
	dir := filepath.Join(t.TempDir(), "with space")
	if err := os.CopyFS(dir, tree); err != nil {
		t.Fatal(err)
	}
	input = strings.NewReplacer(" ", "\t", "@", dir).Replace(input)
	var out strings.Builder
	err := run(&out, strings.NewReader(input), locations{own: dir + "/LICENSE", goroot: dir + "/go", share: dir})
	return out.String(), err
}

func TestNoticesOfLinkedCodeArePrintedOnce(t *testing.T) {
	t.Parallel()
	got, err := generate(t, map[string]string{
		"a/LICENSE.txt":         "\ufeffown\r\nterms\r\n",
		"a/NOTICE":              "made by A",
		"a/license.go":          "package a",
		"a/forked/COPYING":      "terms of the fork",
		"a/forked/x/x.go":       "package x",
		"a/unused/LICENSE":      "terms of code that is not linked",
		"doc/box/copyright":     "see /usr/share/common-licenses/GPL-2.",
		"common-licenses/GPL-2": "GNU GENERAL PUBLIC LICENSE",
	}, "go runc example.com/a v1 @/a @/a/forked/x\ngo kelp example.com/a v1 @/a @/a\ndebian sh,pause box 1:2\n")
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		"box 1:2 (in pause, sh)\n    copyright: text 2\n    common-licenses/GPL-2: text 3\n",
		"example.com/a v1 (in kelp, runc)\n    LICENSE.txt: text 1\n    NOTICE: text 4\n    forked/COPYING: text 5\nGo ",
		"Go " + runtime.Version() + " (in kelp, runc)\n    LICENSE: text 6\n",
		"text 1 ========\n\nown terms\n",
		"text 3 ========\n\nGNU GENERAL PUBLIC LICENSE\n",
		"text 5 ========\n\nterms of the fork\n",
	} {
		if strings.Count(got, want) != 1 {
			t.Errorf("want %q once in\n%s", want, got)
		}
	}
}

func TestPackageThatIsNotInstalledHasItsOwnNotice(t *testing.T) {
	t.Parallel()
	files := map[string]string{"doc/libc6/copyright": "of this machine", "downloaded": "of the shipped version"}
	got, err := generate(t, files, "debian restic libc6 2.41 @/downloaded\n")
	if err != nil || !strings.Contains(got, "of the shipped version") || strings.Contains(got, "of this machine") {
		t.Errorf("the notices are\n%s\n%v", got, err)
	}
}

func TestGoWithoutLicenseGetsThatOfItsModule(t *testing.T) {
	t.Parallel()
	got, err := generate(t, map[string]string{"go/LICENSE": "", "sys/LICENSE": "terms"}, "go kelp golang.org/x/sys v1 @/sys @/sys\n")
	if err != nil || strings.Count(got, "LICENSE: text 2\n") != 2 {
		t.Errorf("%v, got\n%s", err, got)
	}
}

func TestPartThatCannotBeShippedFailsTheBuild(t *testing.T) {
	t.Parallel()
	const module = "go kelp example.com/a v1 @/a @/a\n"
	for _, c := range []struct{ file, text, input, want string }{
		{"a/NOTICE", "made by A", module, "example.com/a v1: found no license"},
		{"a/LICENSE", "\n", module, "example.com/a v1: found no license"},
		{"a/LICENSE", "  GNU LESSER GENERAL PUBLIC LICENSE\n", module, "LICENSE is a GNU license"},
		{"doc/box/README", "", "debian sh box 1\n", "install the package again"},
		{"doc/box/copyright", "/usr/share/common-licenses/GPL-2", "debian sh box 1\n", "GPL-2: no such file"},
		{"a/LICENSE", "terms", "go kelp\n", "malformed line"},
	} {
		_, err := generate(t, map[string]string{c.file: c.text}, c.input)
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("with %s: %v, want %q", c.file, err, c.want)
		}
	}
}
