package annotations

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestKeysWithoutEffectAreNamed(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ kind, key, value, want string }{
		{"PersistentVolumeClaim", "backup.kelp.io/exclude", "true", ""},
		{"PersistentVolume", "backup.kelp.io/origin", "pvc-1", ""},
		{"Pod", "notkelp.io/freeze", "", ""},
		{"PersistentVolumeClaim", "backup.kelp.io/exclude", "yes", `its value must be "true" or "false"`},
		{"PersistentVolumeClaim", "kelp.io/exclude", "true", "did you mean backup.kelp.io/exclude?"},
		{"Pod", "backup.kelp.io/pre-comand", "sync", "did you mean backup.kelp.io/pre-command?"},
		{"Pod", "backup.kelp.io/skip", "true", "kelp does not know it"},
		{"Deployment", "backup.kelp.io/pre-command", "sync", "kelp reads it only on the kind Pod"},
	} {
		got := strings.Join(Ignored(c.kind, &metav1.ObjectMeta{Annotations: map[string]string{c.key: c.value}}), "\n")
		if got = strings.TrimPrefix(got, "annotation "+c.key+" has no effect: "); got != c.want {
			t.Errorf("%s on a %s: got %q, want %q", c.key, c.kind, got, c.want)
		}
	}
	got := Ignored("PersistentVolumeClaim", &metav1.ObjectMeta{Labels: map[string]string{"backup.kelp.io/exclude": "true"}})
	if want := []string{"label backup.kelp.io/exclude has no effect: it must be an annotation"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestEachKeyInTheSourceIsKnown(t *testing.T) {
	t.Parallel()
	literal := regexp.MustCompile(`"([a-z.]*kelp\.io/[a-z-]*[a-z])"`)
	count := 0
	err := filepath.WalkDir("../..", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		text, err := os.ReadFile(path)
		for _, match := range literal.FindAllStringSubmatch(string(text), -1) {
			count++
			_, known := find(match[1])
			if !known && whyUnknown(match[1]) != "" {
				t.Errorf("%s has the key %s: add it to keys.go", path, match[1])
			}
		}
		return err
	})
	if err != nil || count <= len(forUsers)+len(otherKeys) {
		t.Fatalf("found %d keys: %v", count, err)
	}
}
