package volumedir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/moby/sys/mountinfo"
	"k8s.io/apimachinery/pkg/util/sets"
)

var (
	// kubeletMount matches the mounts that the kubelet makes for a pod, also as a container sees them that
	// has the root of the host.
	kubeletMount = regexp.MustCompile(`/pods/([0-9a-f-]{32,36})/(volumes|volume-subpaths)/`)
	// podCgroup matches the cgroup of a pod with both drivers.
	podCgroup = regexp.MustCompile(`[/-]pod([0-9a-f_-]{32,36})(\.slice)?/`)
)

// PodsWith returns the UIDs of the pods that have a volume mounted. It needs neither the API nor the runtime.
func (s Storage) PodsWith(name string) ([]string, error) {
	own, err := readMounts("/proc/self")
	if err != nil {
		return nil, fmt.Errorf("read mounts: %w", err)
	}
	isOfVolume, err := s.matchMounts(own, name)
	if err != nil {
		return nil, err
	}
	pods := sets.New[string]()
	for _, m := range own {
		match := kubeletMount.FindStringSubmatch(m.Mountpoint)
		if match != nil && isOfVolume(m) {
			pods.Insert(match[1])
		}
	}
	isDirect := func(m *mountinfo.Info) bool { return isOfVolume(m) && !kubeletMount.MatchString(m.Mountpoint) }
	err = eachNamespace("/proc", func(process string, mounts []*mountinfo.Info) bool {
		if slices.ContainsFunc(mounts, isDirect) { // the kubelet mounts nothing for a host path
			pods.Insert(podOf(process))
		}
		return true
	})
	return sets.List(pods.Delete("")), err
}

// matchMounts returns a function that recognizes the mounts of a volume. Pods keep their mounts when the disk
// is unmounted. The path then leads nowhere, and only the name tells these mounts from others.
func (s Storage) matchMounts(own []*mountinfo.Info, name string) (func(*mountinfo.Info) bool, error) {
	dir, err := filepath.EvalSymlinks(filepath.Join(s.dir, name))
	if errors.Is(err, fs.ErrNotExist) {
		return func(m *mountinfo.Info) bool { return strings.Contains(m.Root+"/", "/"+name+"/") }, nil
	}
	if err != nil {
		return nil, err
	}
	data, err := sourceOf(own, dir)
	return data.isMountOf, err
}

// podOf returns the UID of the pod of a process, or "".
func podOf(process string) string {
	text, _ := os.ReadFile(filepath.Join(process, "cgroup")) // it may have ended
	match := podCgroup.FindSubmatch(text)
	if match == nil {
		return ""
	}
	return strings.ReplaceAll(string(match[1]), "_", "-")
}
