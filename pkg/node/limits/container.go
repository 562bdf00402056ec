package limits

import (
	"encoding/json"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	specs "github.com/opencontainers/runtime-spec/specs-go"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// container is what a bundle says about a container. None of it changes.
type container struct {
	id     string
	bundle string
	pod    corev1.ObjectReference
	name   string // "" for the sandbox of a pod
	pid    int    // of its first process; after its end, another process can get that number
	cgroup string // below the mount point of each hierarchy
	admin  bool   // whether it has the capability to move its processes itself
}

// readContainer reads a bundle. It finds none while the container is being created or deleted, and none
// of a runtime with a shim of its own: gVisor and Kata arrange their cgroups differently.
func readContainer(bundle string) (c container, found bool) {
	text, _ := os.ReadFile(filepath.Join(bundle, "init.pid"))
	pid, err := strconv.Atoi(strings.TrimSpace(string(text)))
	if err != nil || !atomicfile.Exists(filepath.Join(bundle, "runtime")) {
		return container{}, false
	}
	var spec specs.Spec
	text, _ = os.ReadFile(filepath.Join(bundle, "config.json"))
	if err := json.Unmarshal(text, &spec); err != nil || spec.Linux == nil || spec.Process == nil {
		return container{}, false
	}
	const cri = "io.kubernetes.cri."
	c = container{
		id: filepath.Base(bundle), bundle: bundle, name: spec.Annotations[cri+"container-name"], pid: pid,
		cgroup: cgroupPath(spec.Linux.CgroupsPath),
		admin:  spec.Process.Capabilities != nil && slices.Contains(spec.Process.Capabilities.Bounding, "CAP_SYS_ADMIN"),
		pod: corev1.ObjectReference{
			APIVersion: "v1", Kind: "Pod", Namespace: spec.Annotations[cri+"sandbox-namespace"],
			Name: spec.Annotations[cri+"sandbox-name"], UID: types.UID(spec.Annotations[cri+"sandbox-uid"]),
		},
	}
	return c, c.pod.Name != "" && c.owns(c.cgroup)
}

// cgroupPath expands the form slice:prefix:name of systemd's driver. The slice a-b.slice is in a.slice.
func cgroupPath(configured string) string {
	parts := strings.Split(configured, ":")
	if len(parts) != 3 {
		return configured
	}
	dir := "/"
	words := strings.Split(strings.TrimSuffix(parts[0], ".slice"), "-")
	for i := range words {
		dir = path.Join(dir, strings.Join(words[:i+1], "-")+".slice")
	}
	return path.Join(dir, parts[1]+"-"+parts[2]+".scope")
}

// owns reports whether a cgroup is that of the container, or below it. The beginning of the path is
// unknown if kelp itself runs in a container.
func (c container) owns(cgroup string) bool { return strings.Contains(cgroup, c.id) }

// String returns namespace/pod/container.
func (c container) String() string { return path.Join(c.pod.Namespace, c.pod.Name, c.name) }
