package filelimits

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/kelp-project/kelp/pkg/config"
)

func put(t *testing.T, path string, content []byte) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, content, 0o600); err != nil {
		t.Fatal(err)
	}
}

func enforce(t *testing.T, dir string) {
	t.Helper()
	rules := runtimeRules(config.Paths{ContainerdState: dir, ContainerdRoot: dir, KubeletRoot: dir})
	logs := Logs{Dir: dir + "/logs", MaxSize: 100 * kib, MaxFiles: 5}
	if _, err := applyAll(t.Context(), append(rules, logs.rules()...)); err != nil {
		t.Fatal(err)
	}
}

func TestOnlyFilesOfTheRuntimeAreShortened(t *testing.T) {
	huge := make([]byte, 17*mib)
	_, _ = rand.Read(huge)
	large := huge[:2*mib]
	for name, c := range map[string]struct{ before, after []byte }{
		"io.containerd.runtime.v2.task/k8s.io/id/log.json":        {large, nil},
		"io.containerd.runtime.v2.task/k8s.io/id/rootfs/log.json": {large, large},
		"io.containerd.grpc.v1.cri/sandboxes/id/hostname":         {huge, huge[:mib]},
		"io.containerd.grpc.v1.cri/sandboxes/id/resolv.conf":      {huge, huge[:mib]},
		"pods/uid/etc-hosts":                                  {huge, huge[:mib]},
		"pods/block-list/etc-hosts":                           {large, large},
		"pods/uid/containers/app/1a2b3c4d":                    {large, large[2*mib-64*kib:]},
		"pods/uid/volumes/kubernetes.io~empty-dir/cache/file": {large, large},
		"logs/pod/app/0.log":                                  {large, large[2*mib-100*kib:]},
		"logs/pod/app/0.log.20260101-120000":                  {large, large[2*mib-100*kib:]},
		"logs/pod/app/0.log.20260101-110000.gz":               {large, large},
		"logs/pod/burst/0.log":                                {large[:900*kib], large[:900*kib]},
	} {
		dir := t.TempDir()
		put(t, filepath.Join(dir, name), c.before)
		enforce(t, dir)
		if got, err := os.ReadFile(filepath.Join(dir, name)); err != nil || !bytes.Equal(got, c.after) {
			t.Errorf("%s has %d bytes, want %d or other ones: %v", name, len(got), len(c.after), err)
		}
	}
}

func TestTerminationLogsOfFormerRestartsAreRemoved(t *testing.T) {
	dir := t.TempDir()
	put(t, dir+"/pods/uid/containers/steady/0", nil)
	for i := range 30 {
		put(t, fmt.Sprint(dir, "/pods/uid/containers/crashing/", i), nil)
	}
	enforce(t, dir)
	for name, want := range map[string]int{"steady": 1, "crashing": 10} {
		if left, err := os.ReadDir(dir + "/pods/uid/containers/" + name); len(left) != want {
			t.Errorf("%s has %d logs, want %d: %v", name, len(left), want, err)
		}
	}
}
