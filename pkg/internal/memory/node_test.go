package memory

import (
	"testing"
	"testing/fstest"
)

func TestNodeHasOnlyTheLimitsThatContainThePods(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		cgroup, file, text string
		want               uint64
	}{
		"unit of kelp":       {"/", "kelp.service/memory.max", "1000\n", 8192},
		"container":          {"/", "memory.max", "1000\n", 1000},
		"unlimited":          {"/", "memory.max", "max\n", 8192},
		"version 1":          {"", "memory/memory.limit_in_bytes", "1000\n", 1000},
		"above a container":  {"/", "memory/memory.stat", "rss 1\nhierarchical_memory_limit 1000\n", 1000},
		"parent of the pods": {"/a.slice/a-b.slice", "a.slice/memory.high", "1000\n", 1000},
	} {
		root := fstest.MapFS{
			"proc/meminfo":            {Data: []byte("MemTotal: 8 kB\n")},
			"proc/self/cgroup":        {Data: []byte("0::/kelp.service\n")},
			"sys/fs/cgroup/" + c.file: {Data: []byte(c.text)},
		}
		if got := OfNode(root, c.cgroup); got != c.want {
			t.Errorf("%s: %d bytes, want %d", name, got, c.want)
		}
	}
}
