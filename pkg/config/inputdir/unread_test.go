package inputdir

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// directory creates files, and links for names with an arrow.
func directory(t *testing.T, names ...string) string {
	t.Helper()
	dir := t.TempDir()
	for _, name := range names {
		name, target, isLink := strings.Cut(name, " -> ")
		path := filepath.Join(dir, name)
		err := os.MkdirAll(filepath.Dir(path), 0o755)
		if isLink {
			err = errors.Join(err, os.Symlink(target, path))
		} else {
			err = errors.Join(err, os.WriteFile(path, nil, 0o644))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func TestSkippedFilesAreNamed(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		kind  Kind
		files []string
		want  string
	}{
		{Settings, []string{"a.yaml", "b.yml", "a.yaml.bak", ".a.swp", "a.yaml~", "README", "c.yaml -> a.yaml"}, ""},
		{Settings, []string{"10-s3.conf"}, "10-s3.conf is ignored: its name does not end in .yaml or .yml"},
		{Settings, []string{"sub/a.yaml"}, "sub is ignored: kelp does not read subdirectories"},
		{Settings, []string{"a.yaml", "a.yaml.skip", "b.yaml.skip"}, "a.yaml.skip is ignored: only manifests can be skipped"},
		{Containerd, []string{"config.toml.tmpl"}, "config.toml.tmpl is ignored"},
		{Kubelet, []string{"sub/a.conf", "sub/pods.yaml"}, "sub/pods.yaml is ignored"},
		{Images, []string{"a.tar.zst", "a.tar.xz"}, "a.tar.xz is ignored"},
		{Images, []string{"a.tar -> gone.tar"}, "a.tar is ignored: it is a link to gone.tar: no such file"},
		{Manifests, []string{"a.YAML", "a.YAML.skip", "sub/b.json", ".git/config"}, ""},
		{Manifests, []string{"sub/a.yaml", "apps -> sub"}, "apps is ignored: kelp does not follow links to directories"},
		{Manifests, []string{"coredns.yaml.replaced-12345678"}, "coredns.yaml.replaced-12345678 is ignored: it had the name of a packaged manifest"},
	} {
		dir := directory(t, c.files...)
		err := c.kind.Unread(dir)
		if c.want == "" {
			if err != nil {
				t.Errorf("%q: %v", c.files, err)
			}
			continue
		}
		if got := fmt.Sprint(err); !strings.HasPrefix(got, dir+"/"+c.want) || strings.Contains(got, "\n") {
			t.Errorf("%q: got %v, want only %s", c.files, err, c.want)
		}
	}
}

func TestManySkippedFilesAreCounted(t *testing.T) {
	t.Parallel()
	got := fmt.Sprint(Images.Unread(directory(t, strings.Split("abcdefghijklm", "")...)))
	if strings.Count(got, "\n") != maxNamed || !strings.HasSuffix(got, "3 more files in it") {
		t.Errorf("got %s", got)
	}
}

func TestOptionalFileThatKelpCannotFindIsNamed(t *testing.T) {
	t.Parallel()
	dir := directory(t, "wrong.yml", "broken.yaml -> gone", "linked.yml", "linked.yaml -> linked.yml")
	for name, want := range map[string]string{"wrong": "wrong.yml is ignored", "broken": "it is a link to gone", "linked": "<nil>", "absent": "<nil>"} {
		if got := fmt.Sprint(UnreadFile(filepath.Join(dir, name+".yaml"))); !strings.Contains(got, want) {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
	}
}
