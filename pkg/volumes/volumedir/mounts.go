package volumedir

import (
	"context"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/moby/sys/mountinfo"
	"k8s.io/apimachinery/pkg/types"
)

// Mounts is where the volumes of a node are mounted.
type Mounts struct {
	// sources has the volumes by their names, or by their paths if they are static.
	sources map[string]source
	host    []*mountinfo.Info
	// others has the mounts of each other mount namespace: containers, and some services.
	others [][]*mountinfo.Info
}

// ReadMounts reads the mounts of all processes, for the volumes in all directories and for static ones.
func (s Storage) ReadMounts(static ...string) (Mounts, error) { return s.readMounts("/proc", static) }

func (s Storage) readMounts(proc string, static []string) (Mounts, error) {
	dirs := map[string]string{}
	for _, each := range append(s.AtHand(context.Background()), s) { // during a move, the volume in s counts
		names, err := each.names()
		if err != nil {
			return Mounts{}, err
		}
		for _, name := range names {
			if ValidName(name) && exists(filepath.Join(each.dir, name)) {
				dirs[name] = filepath.Join(each.dir, name)
			}
		}
	}
	for _, path := range static {
		dirs[path] = path
	}
	if len(dirs) == 0 {
		return Mounts{}, nil
	}
	m := Mounts{sources: map[string]source{}}
	var err error
	m.host, err = readMounts(filepath.Join(proc, "self"))
	if err != nil {
		return Mounts{}, fmt.Errorf("read mounts: %w", err)
	}
	for name, dir := range dirs {
		resolved, err := filepath.EvalSymlinks(dir)
		if err != nil {
			continue // a missing volume is mounted nowhere
		}
		if found, err := sourceOf(m.host, resolved); err == nil {
			m.sources[name] = found
		}
	}
	err = m.readOthers(proc)
	return m, err
}

func (m *Mounts) readOthers(proc string) error {
	return eachNamespace(proc, func(_ string, mounts []*mountinfo.Info) bool {
		m.others = append(m.others, mounts)
		return true
	})
}

// isMountOf reports whether a mount has the directory or a part of it.
func (s source) isMountOf(m *mountinfo.Info) bool {
	return m.Major == s.major && m.Minor == s.minor && contains(s.path, m.Root)
}

// Hidden is a part of a volume that a VOLUME of an image covers. The runtime keeps what the container
// writes there in a directory of its own, and deletes that with the container.
type Hidden struct {
	Path  string `json:"path"`  // in the container
	Mount string `json:"mount"` // where the container has the volume
}

// Cause says what is wrong.
func (h Hidden) Cause() string {
	return fmt.Sprintf("the image has the VOLUME %q, which hides that part of the claim at %q: what the container writes there is in no backup, and is deleted when it restarts", h.Path, h.Mount)
}

// Remedy says how to correct it.
func (h Hidden) Remedy() string {
	return fmt.Sprintf("save that data first, for example with a dump; then set the mountPath of the claim to %q", h.Path)
}

// imageVolume matches the directories in which containerd and CRI-O keep the VOLUMEs of an image.
var imageVolume = regexp.MustCompile(`/containers/[0-9a-f]{64}/volumes/[0-9a-f]{64}$|/[0-9a-f]{64}/userdata/mounts/[^/]+$`)

// Hidden returns a hidden part of each volume that has one in a container that runs.
func (m Mounts) Hidden() map[string]Hidden {
	found := map[string]Hidden{}
	for _, mounts := range m.others {
		for _, inner := range mounts {
			if !imageVolume.MatchString(inner.Root) {
				continue
			}
			covered := slices.IndexFunc(mounts, func(outer *mountinfo.Info) bool { return outer.ID == inner.Parent })
			for name, data := range m.sources {
				if covered >= 0 && data.isMountOf(mounts[covered]) {
					found[name] = Hidden{Path: inner.Mountpoint, Mount: mounts[covered].Mountpoint}
				}
			}
		}
	}
	return found
}

// PodMount is a mount of a volume that the kubelet has made for a pod.
type PodMount struct {
	Path string
	Pod  types.UID
}

// Unused returns the kubelet's mounts of the volumes that no container has.
func (m Mounts) Unused(kubeletRoot string) (list []PodMount) {
	pods := filepath.Join(kubeletRoot, "pods") + "/"
	for _, data := range m.sources {
		if m.inContainer(data) {
			continue
		}
		for _, mount := range m.host {
			rest, ofPod := strings.CutPrefix(mount.Mountpoint, pods)
			if ofPod && data.isMountOf(mount) {
				uid, _, _ := strings.Cut(rest, "/")
				list = append(list, PodMount{Path: mount.Mountpoint, Pod: types.UID(uid)})
			}
		}
	}
	return list
}

// inContainer reports whether another namespace has a directory at a place where the host does not.
func (m Mounts) inContainer(data source) bool {
	onHost := map[string]bool{}
	for _, mount := range m.host {
		onHost[mount.Mountpoint] = onHost[mount.Mountpoint] || data.isMountOf(mount)
	}
	for _, mounts := range m.others {
		if slices.ContainsFunc(mounts, func(mount *mountinfo.Info) bool { return data.isMountOf(mount) && !onHost[mount.Mountpoint] }) {
			return true
		}
	}
	return false
}
