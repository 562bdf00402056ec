package main

import (
	"context"
	"fmt"
	"strconv"
	"strings"
)

// Usage is the resource usage of a group of processes.
type Usage struct {
	Processes int     `json:"processes"`
	Anonymous float64 `json:"anonymousMegabytes"`
	CPU       float64 `json:"cpuPercentOfOneCore"`
}

// process is the state of a process at one time.
type process struct {
	group string
	anon  float64 // megabytes
	ticks float64 // of 1/100 s, user and system
}

// listing prints for each process: ID, name, CPU ticks, anonymous memory in KiB, and cgroup.
const listing = `for p in /proc/[0-9]*; do
	read -r stat 2>/dev/null <$p/stat || continue
	rest=${stat##*) }
	set -- $rest
	cpu=$((${12} + ${13}))
	mem=$(awk '/^Anonymous:/ {a=$2} END {print a+0}' $p/smaps_rollup 2>/dev/null) || continue
	echo "${p#/proc/} $(tr ' ' _ <$p/comm) $cpu $mem $(grep -m1 -e name=systemd -e '^0::' $p/cgroup)"
done; true`

// processes returns the processes of the host by ID.
func (m *subject) processes(ctx context.Context) (map[string]process, error) {
	out, err := m.host.Shell(ctx, listing)
	if err != nil {
		return nil, fmt.Errorf("list processes: %w", err)
	}
	found := map[string]process{}
	for _, line := range strings.Split(out, "\n") {
		fields := strings.Fields(line)
		if len(fields) < 5 {
			continue
		}
		var numbers [2]float64
		for i := range numbers {
			if numbers[i], err = strconv.ParseFloat(fields[2+i], 64); err != nil {
				return nil, fmt.Errorf("parse process %q: %w", line, err)
			}
		}
		if group := groupOf(fields[1], fields[4]); group != "" {
			found[fields[0]] = process{group: group, ticks: numbers[0], anon: numbers[1] / 1024}
		}
	}
	return found, nil
}

// groupOf returns the group of a process: daemons, shims, pods, kwok, or "" for others.
func groupOf(name, cgroup string) string {
	switch {
	case strings.Contains(cgroup, "kubepods"):
		return "pods"
	case strings.HasPrefix(name, "containerd-shim"):
		return "shims"
	case name == "kwok":
		return "kwok"
	case strings.Contains(cgroup, "/kelp.service"):
		return "daemons"
	}
	return ""
}

// usage returns the sums for each group: memory at the end, and CPU time of the processes that
// existed at both times.
func usage(before, after map[string]process, seconds float64) (daemons, shims, pods Usage) {
	groups := map[string]*Usage{"daemons": &daemons, "shims": &shims, "pods": &pods, "kwok": {}}
	for pid, p := range after {
		u := groups[p.group]
		u.Processes++
		u.Anonymous += p.anon
		if earlier, ok := before[pid]; ok {
			u.CPU += p.ticks - earlier.ticks // a tick is a hundredth of a second
		}
	}
	for _, u := range groups {
		u.CPU /= seconds
	}
	return daemons, shims, pods
}
