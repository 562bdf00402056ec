package process

import (
	"math"
	"testing"
	"testing/fstest"
	"time"
)

func TestTargetsFollowTheMachine(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		memory, live uint64
		running      time.Duration
		idle, busy   int
	}{
		"512 MB":              {512 << 20, 128 << 20, time.Hour, 10, 25},
		"512 MB, agent":       {512 << 20, 20 << 20, time.Hour, 10, 100},
		"512 MB, full":        {512 << 20, 400 << 20, time.Hour, 10, 20},
		"1 GiB":               {1 << 30, 128 << 20, time.Hour, 16, 50},
		"16 GiB":              {16 << 30, 128 << 20, time.Hour, 20, 100},
		"16 GiB, starting":    {16 << 30, 128 << 20, time.Second, 20, 50},
		"unknown, empty heap": {math.MaxUint64, 0, time.Hour, 20, 100},
	} {
		limits := targets{memory: c.memory, started: time.Now()}
		if idle, busy := limits.idle(), limits.busy(usage{at: limits.started.Add(c.running), live: c.live}); idle != c.idle || busy != c.busy {
			t.Errorf("%s: the targets are %d and %d, want %d and %d", name, idle, busy, c.idle, c.busy)
		}
	}
}

func TestMachineMemoryIsTheLowestLimit(t *testing.T) {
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
		if got := machineMemory(root); got != c.want {
			t.Errorf("%s: %d bytes, want %d", name, got, c.want)
		}
	}
}
