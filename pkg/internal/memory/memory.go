package memory

import (
	"io/fs"
	"math"
	"path"
	"slices"
	"strconv"
	"strings"
)

// Total returns the memory of the machine, or the limit of a cgroup of this process if that is lower.
// Without either, it returns the highest number.
func Total(root fs.FS) uint64 {
	total := machine(root, "MemTotal:")
	for _, file := range limitFiles(root) {
		total = min(total, limit(root, file))
	}
	return total
}

// Available returns how much more this process and its children can use without swapping. It returns the
// highest number if that is unknown.
func Available(root fs.FS) uint64 {
	available := machine(root, "MemAvailable:")
	for _, file := range limitFiles(root) {
		most := limit(root, file)
		if most == math.MaxUint64 {
			continue
		}
		// The kernel can reclaim the rest. The keys are those of version 2 and 1.
		used, _ := number(root, path.Join(path.Dir(file), "memory.stat"), "anon", "total_rss")
		available = min(available, most-min(used, most))
	}
	return available
}

// Unwritten returns the bytes in the machine's page cache that are on no disk yet, or 0 if they are unknown.
func Unwritten(root fs.FS) uint64 {
	dirty, _ := number(root, "proc/meminfo", "Dirty:")
	writing, _ := number(root, "proc/meminfo", "Writeback:")
	return (dirty + writing) << 10
}

// Reserved returns what this process has mapped for data, used or not. RLIMIT_DATA limits it.
func Reserved(root fs.FS) uint64 {
	kibibytes, _ := number(root, "proc/self/status", "VmData:")
	return kibibytes << 10
}

// machine returns a size in /proc/meminfo, or the highest number.
func machine(root fs.FS, key string) uint64 {
	kibibytes, found := number(root, "proc/meminfo", key)
	if !found {
		return math.MaxUint64
	}
	return kibibytes << 10
}

// limit returns the limit in a file of a cgroup, or the highest number.
func limit(root fs.FS, file string) uint64 {
	text, _ := fs.ReadFile(root, file) // a container does not have the directories of its parents
	size, err := strconv.ParseUint(strings.TrimSpace(string(text)), 10, 64)
	if err != nil {
		return math.MaxUint64
	}
	return size
}

// number returns the number in the first line of a file that starts with one of the keys.
func number(root fs.FS, file string, keys ...string) (n uint64, found bool) {
	text, _ := fs.ReadFile(root, file) // a missing file has no such line
	for line := range strings.Lines(string(text)) {
		fields := strings.Fields(line)
		if len(fields) > 1 && slices.Contains(keys, fields[0]) {
			n, err := strconv.ParseUint(fields[1], 10, 64)
			return n, err == nil
		}
	}
	return 0, false
}

// limitFiles returns the files that can limit the memory of this process's cgroup or its parents.
func limitFiles(root fs.FS) (files []string) {
	cgroups, _ := fs.ReadFile(root, "proc/self/cgroup")
	for line := range strings.Lines(string(cgroups)) {
		fields := strings.SplitN(strings.TrimSpace(line), ":", 3)
		if len(fields) < 3 {
			continue
		}
		for dir, last := path.Clean("/"+fields[2]), ""; dir != last; dir, last = path.Dir(dir), dir {
			switch {
			case fields[1] == "": // version 2
				files = append(files, path.Join("sys/fs/cgroup", dir, "memory.max"), path.Join("sys/fs/cgroup", dir, "memory.high"))
			case slices.Contains(strings.Split(fields[1], ","), "memory"):
				files = append(files, path.Join("sys/fs/cgroup/memory", dir, "memory.limit_in_bytes"))
			}
		}
	}
	return files
}
