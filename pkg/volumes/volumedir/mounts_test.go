package volumedir

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestOnlyVolumesOfImagesHideClaims(t *testing.T) {
	t.Parallel()
	const name = "pvc-01234567-89ab-cdef-0123-456789abcdef_shop_db"
	id := strings.Repeat("a", 64)
	ofImage := "/agent/containerd/io.containerd.grpc.v1.cri/containers/" + id + "/volumes/" + id
	for what, c := range map[string]struct{ inner, want string }{
		"below the claim":  {"3 2 8:1 " + ofImage + " /db/data", "/db/data"},
		"of CRI-O":         {"3 2 0:9 /containers/storage/overlay-containers/" + id + "/userdata/mounts/" + id + " /db/data", "/db/data"},
		"beside the claim": {"3 1 8:1 " + ofImage + " /cache", ""},
		"an emptyDir":      {"3 2 8:1 /var/lib/kubelet/pods/a/volumes/kubernetes.io~empty-dir/tmp /db/tmp", ""},
	} {
		proc := t.TempDir()
		storage, err := filepath.EvalSymlinks(t.TempDir())
		must(t, err, os.Mkdir(filepath.Join(storage, name), 0o777))
		for process, lines := range map[string][]string{
			"self": {"1 0 8:1 / /"},
			"42":   {"1 0 0:7 / /", "2 1 8:1 " + storage + "/" + name + " /db", c.inner},
		} {
			text := strings.Join(lines, " rw - ext4 /dev/a rw\n") + " rw - ext4 /dev/a rw\n"
			must(t, os.Mkdir(filepath.Join(proc, process), 0o700), os.WriteFile(filepath.Join(proc, process, "mountinfo"), []byte(text), 0o600))
		}
		mounts, err := At(storage).readMounts(proc, nil)
		if got := mounts.Hidden()[name]; err != nil || got.Path != c.want {
			t.Errorf("%s: %+v, %v", what, got, err)
		}
	}
}
