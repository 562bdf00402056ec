package volumedir

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/moby/sys/mountinfo"
)

// Users are all that have mounted a part of a storage directory.
type Users struct {
	// Pods has the UIDs of those with such a container that runs.
	Pods []string
	// Binds are the mounts of the kubelet. They outlast the containers.
	Binds []Bind
	// Others describes those that kelp cannot keep from writing.
	Others []string
}

// Bind is a mount that the kubelet has made for a pod.
type Bind struct {
	Target string `json:"target"`
	// Source is the path in the storage directory. It is "" for a subPath, which the kubelet mounts again
	// for each container.
	Source  string `json:"source,omitempty"`
	Options string `json:"options,omitempty"`
}

// UsersOf returns the users of a storage directory, or of a former one.
func UsersOf(dir string) (u Users, err error) {
	dir, err = filepath.EvalSymlinks(dir)
	if err != nil {
		return u, err
	}
	own, err := readMounts("/proc/self")
	if err != nil {
		return u, fmt.Errorf("read mounts: %w", err)
	}
	data, err := sourceOf(own, dir)
	if err != nil {
		return u, err
	}
	home := placeOf(own, dir) // it can be the mount point of a disk
	for _, m := range own {
		switch {
		case strings.HasPrefix(m.Mountpoint, dir+"/"):
			u.Others = append(u.Others, "a file system is mounted at "+m.Mountpoint)
		case data.isMountOf(m) && placeOf(own, m.Mountpoint) != home:
			u.addMount(m, strings.TrimPrefix(strings.TrimPrefix(m.Root, data.path), "/"))
		}
	}
	err = eachNamespace("/proc", func(process string, mounts []*mountinfo.Info) bool {
		for _, m := range mounts {
			if data.isMountOf(m) && !kubeletMount.MatchString(m.Mountpoint) && placeOf(mounts, m.Mountpoint) != home {
				u.addProcess(process, m.Mountpoint, dir)
			}
		}
		return true
	})
	return u, err
}

// addMount adds a mount of the host, whose source is a path in the storage directory.
func (u *Users) addMount(m *mountinfo.Info, source string) {
	match := kubeletMount.FindStringSubmatch(m.Mountpoint)
	name, _, _ := strings.Cut(source, "/")
	switch {
	case match != nil && match[2] == "volume-subpaths":
		u.Binds = append(u.Binds, Bind{Target: m.Mountpoint})
	case match != nil && ValidName(name):
		u.Binds = append(u.Binds, Bind{Target: m.Mountpoint, Source: source, Options: m.Options})
	default:
		u.Others = append(u.Others, fmt.Sprintf("%q is mounted at %s", source, m.Mountpoint))
	}
}

// addProcess adds a process that has a part of dir at a mount point.
func (u *Users) addProcess(process, point, dir string) {
	pod := podOf(process)
	isJob := contains(dir, point) // restic gets a volume mounted on itself
	switch {
	case pod != "" && !slices.Contains(u.Pods, pod):
		u.Pods = append(u.Pods, pod)
	case pod == "" && !isJob:
		u.Others = append(u.Others, fmt.Sprintf("process %s has a part of it at %s", filepath.Base(process), point))
	}
}
