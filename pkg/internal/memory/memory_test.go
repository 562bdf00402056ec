package memory

import (
	"testing"
	"testing/fstest"
)

func TestTotalIsTheLowestLimit(t *testing.T) {
	t.Parallel()
	const machine, own = 2 << 30, "proc/self/cgroup"
	for name, c := range map[string]struct {
		files map[string]string
		want  uint64
	}{
		"no cgroups": {nil, machine},
		"no limit":   {map[string]string{own: "0::/kelp.service\n", "sys/fs/cgroup/kelp.service/memory.max": "max\n"}, machine},
		"limit of a slice": {map[string]string{
			own: "0::/a.slice/kelp.service\n", "sys/fs/cgroup/a.slice/kelp.service/memory.max": "3000\n", "sys/fs/cgroup/a.slice/memory.high": "2000\n",
		}, 2000},
		"version 1, no limit": {map[string]string{own: "4:memory:/\n", "sys/fs/cgroup/memory/memory.limit_in_bytes": "9223372036854771712\n"}, machine},
		"version 1, container": {map[string]string{
			own: "5:cpu,cpuacct:/docker/1\n4:memory:/docker/1\n0::/\n", "sys/fs/cgroup/memory/memory.limit_in_bytes": "1000\n",
		}, 1000},
	} {
		root := fstest.MapFS{"proc/meminfo": {Data: []byte("MemTotal:        2097152 kB\nMemFree:            1024 kB\n")}}
		for file, text := range c.files {
			root[file] = &fstest.MapFile{Data: []byte(text)}
		}
		if got := Total(root); got != c.want {
			t.Errorf("%s: %d bytes, want %d", name, got, c.want)
		}
	}
}

func TestAvailableIsWhatTheMachineAndAllCgroupsHaveLeft(t *testing.T) {
	t.Parallel()
	const own, v1, v2 = "proc/self/cgroup", "sys/fs/cgroup/memory/", "sys/fs/cgroup/"
	for name, c := range map[string]struct {
		files map[string]string
		want  uint64
	}{
		"no limit":        {map[string]string{own: "0::/\n", v2 + "memory.max": "max\n", v2 + "memory.stat": "anon 300\n"}, 4096},
		"version 2":       {map[string]string{own: "0::/\n", v2 + "memory.max": "1000\n", v2 + "memory.stat": "anon 300\nfile 600\n"}, 700},
		"version 1":       {map[string]string{own: "4:memory:/\n", v1 + "memory.limit_in_bytes": "1000\n", v1 + "memory.stat": "rss 1\ntotal_rss 300\n"}, 700},
		"above the limit": {map[string]string{own: "0::/\n", v2 + "memory.high": "1000\n", v2 + "memory.stat": "anon 1100\n"}, 0},
	} {
		root := fstest.MapFS{"proc/meminfo": {Data: []byte("MemTotal: 64 kB\nMemAvailable: 4 kB\n")}}
		for file, text := range c.files {
			root[file] = &fstest.MapFile{Data: []byte(text)}
		}
		if got := Available(root); got != c.want {
			t.Errorf("%s: %d bytes, want %d", name, got, c.want)
		}
	}
}
