package memory

import (
	"io/fs"
	"path"
)

// OfNode returns the memory of the machine, or the limit of a cgroup that contains the pods if that is lower. The pods
// are below the cgroup, which is usually "/". In a container, that is the container's cgroup. Unlike Total, OfNode
// ignores a limit of kelp's own unit. Without any figure, it returns the highest number.
func OfNode(root fs.FS, cgroup string) uint64 {
	total := machine(root, "MemTotal:")
	for dir, last := path.Clean("/"+cgroup), ""; dir != last; dir, last = path.Dir(dir), dir {
		v1 := path.Join("sys/fs/cgroup/memory", dir)
		v2 := path.Join("sys/fs/cgroup", dir)
		total = min(total, limit(root, v1+"/memory.limit_in_bytes"), limit(root, v2+"/memory.max"), limit(root, v2+"/memory.high"))
		// Version 1 also tells the limits of the cgroups above a container.
		if above, found := number(root, v1+"/memory.stat", "hierarchical_memory_limit"); found {
			total = min(total, above)
		}
	}
	return total
}
