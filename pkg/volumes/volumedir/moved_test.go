package volumedir

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/config"
)

func TestPodsUseFormerDirectoryOnlyWhileItHasMore(t *testing.T) {
	t.Parallel()
	const name = "pvc-01234567-89ab-cdef-0123-456789abcdef_shop_db"
	const waits = "has moved to"
	later := time.Now().Add(time.Hour)
	for what, c := range map[string]struct {
		change        func(former, current string) error
		behind, guard string
	}{
		"equal":    {func(_, _ string) error { return nil }, "", waits},
		"deleted":  {func(former, _ string) error { return os.RemoveAll(former) }, "", waits},
		"new file": {func(former, _ string) error { return os.WriteFile(former+"/rows/new", nil, 0o600) }, `lacks "new"`, ""},
		"changed":  {func(former, _ string) error { return os.Chtimes(former+"/rows/1", later, later) }, `"1" has changed`, ""},
		"cut":      {func(_, current string) error { return os.Truncate(current+"/rows/1", 1) }, `"1" has changed`, ""},
		"left out": {func(_, current string) error { return os.RemoveAll(current) }, "not copied", ""},
		"both gone": {func(former, current string) error {
			return errors.Join(os.RemoveAll(former), os.RemoveAll(current))
		}, "", "is missing"},
		"a link": {func(former, current string) error {
			return errors.Join(os.RemoveAll(former), os.Symlink(current, former))
		}, "", ""},
	} {
		storage := filepath.Join(t.TempDir(), "storage")
		former := filepath.Join(t.TempDir(), name)
		current := filepath.Join(storage, name)
		for _, dir := range []string{former, current} {
			must(t, os.MkdirAll(dir+"/rows", 0o777), os.WriteFile(dir+"/rows/1", []byte("row"), 0o600))
		}
		must(t, At(storage).Mark(name), c.change(former, current))
		pv := &corev1.PersistentVolume{}
		pv.Spec.Local = &corev1.LocalVolumeSource{}
		Place(pv, "one", former)
		behind := At(storage).CheckFollowed(t.Context(), former)
		_, refusal := Guard{Paths: config.Paths{LocalStorage: storage}}.Check(t.Context(), former, pv)
		if !strings.Contains(fmt.Sprint(behind), cmp.Or(c.behind, "<nil>")) || !strings.Contains(fmt.Sprint(refusal), cmp.Or(c.guard, "<nil>")) {
			t.Errorf("%s: the leader gets %v, and the kubelet %v", what, behind, refusal)
		}
	}
}
