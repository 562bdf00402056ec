package pids

import (
	"cmp"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/types"
)

const (
	// nearPercent is the part of a limit from which a pod is reported.
	nearPercent = 90
	// fullPercent is the part of the limit of all pods from which they count as having no processes left.
	fullPercent = 98
)

var (
	// podName matches the cgroup of a pod with either driver. systemd's has underscores in the UID.
	podName = regexp.MustCompile(`pod([0-9a-f_-]{32,})(\.slice)?$`)
	// containerID matches the ID in the name of a container's cgroup.
	containerID = regexp.MustCompile(`[0-9a-f]{64}`)
)

// pod is the use of a pod and of its containers.
type pod struct {
	use
	uid        types.UID
	containers []use
}

// readPods returns the pods below a cgroup, which can be in the cgroups of their classes. The largest is first.
func readPods(root fs.FS, cgroup string) (list []pod) {
	for _, child := range readChildren(root, cgroup) {
		match := podName.FindStringSubmatch(path.Base(child.cgroup))
		if match == nil {
			list = append(list, readPods(root, child.cgroup)...)
			continue
		}
		uid := types.UID(strings.ReplaceAll(match[1], "_", "-"))
		list = append(list, pod{use: child, uid: uid, containers: readChildren(root, child.cgroup)})
	}
	slices.SortStableFunc(list, func(a, b pod) int { return cmp.Compare(b.current, a.current) })
	return list
}

// nearLimit returns the cgroup that is near its limit. systemd gives each container a limit of its own.
func (p pod) nearLimit() (_ use, found bool) {
	for _, u := range append([]use{p.use}, p.containers...) {
		if u.reaches(nearPercent) {
			return u, true
		}
	}
	return use{}, false
}

// largestContainer returns the ID of the container with the most processes, or "".
func (p pod) largestContainer() string {
	var largest use
	for _, c := range p.containers {
		if c.current > largest.current {
			largest = c
		}
	}
	return containerID.FindString(path.Base(largest.cgroup))
}
