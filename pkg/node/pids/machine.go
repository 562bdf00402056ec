package pids

import (
	"io/fs"
	"math"
	"path"
	"strconv"
	"strings"
)

// unlimited is the value of a limit that is not set.
const unlimited = math.MaxInt64

// Machine contains the limits of a machine's processes.
type Machine struct {
	// Kernel is the limit of the kernel, from which the kubelet subtracts reservations.
	Kernel int64
	// Limit is Kernel, or the limit of a cgroup that contains the pods if that is lower.
	Limit int64
}

// ReadMachine returns the limits for the pods below a cgroup. It finds none if those of the kernel cannot be read.
func ReadMachine(root fs.FS, cgroup string) (m Machine, found bool) {
	m.Kernel = min(number(root, "proc/sys/kernel/pid_max", unlimited), number(root, "proc/sys/kernel/threads-max", unlimited))
	m.Limit = m.Kernel
	for dir, last := path.Clean("/"+cgroup), ""; dir != last; dir, last = path.Dir(dir), dir {
		m.Limit = min(m.Limit, readUse(root, dir).limit)
	}
	return m, m.Kernel != unlimited
}

// PodLimit returns the default limit of a pod.
func (m Machine) PodLimit() int64 { return m.Limit / 2 }

// Reserve returns how many processes stay for kelp and the host: a tenth, and more on a small machine.
func (m Machine) Reserve() int64 { return max(m.Limit/10, min(m.Limit/4, 2000)) }

// use is the number of processes in a cgroup, and its limit.
type use struct {
	cgroup         string
	current, limit int64
}

// reaches reports whether the cgroup uses at least a percentage of its limit.
func (u use) reaches(percent int64) bool {
	return u.limit != unlimited && u.current*100 >= u.limit*percent
}

// readUse returns no processes and no limit for a cgroup that does not exist.
func readUse(root fs.FS, cgroup string) use {
	dir := Directory(root, cgroup)
	return use{cgroup: cgroup, current: number(root, dir+"/pids.current", 0), limit: number(root, dir+"/pids.max", unlimited)}
}

// readChildren returns the use of each cgroup directly below one.
func readChildren(root fs.FS, cgroup string) (list []use) {
	entries, _ := fs.ReadDir(root, Directory(root, cgroup)) // a pod can end at any time
	for _, e := range entries {
		if e.IsDir() {
			list = append(list, readUse(root, path.Join(cgroup, e.Name())))
		}
	}
	return list
}

// Directory returns the directory of a cgroup below the root of the file system, in either version of cgroups.
func Directory(root fs.FS, cgroup string) string {
	if _, err := fs.Stat(root, "sys/fs/cgroup/cgroup.controllers"); err != nil {
		return path.Join("sys/fs/cgroup/pids", cgroup)
	}
	return path.Join("sys/fs/cgroup", cgroup)
}

// number returns the number in a file, or another value if the file is missing or says "max".
func number(root fs.FS, file string, otherwise int64) int64 {
	text, _ := fs.ReadFile(root, file)
	n, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64)
	if err != nil {
		return otherwise
	}
	return n
}
