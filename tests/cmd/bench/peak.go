package main

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"
)

// peakSampling prints a line for each process of a service, four times a second for $1 seconds: its
// anonymous pages, its cgroup and its name. An empty line ends a sample. Unlike smaps_rollup, statm
// costs the process nothing.
const peakSampling = `now() { read -r up _ </proc/uptime; up=${up%.*}; }
now; end=$((up + $1))
while now; [ "$up" -lt "$end" ]; do
	for found in $(grep -s -m1 -e name=systemd -e '^0::' /proc/[0-9]*/cgroup); do
		case $found in *.service*) ;; *) continue ;; esac
		p=${found%%/cgroup:*}
		read -r name <$p/comm && read -r _ resident shared _ <$p/statm && echo "$((resident - shared)) $found $name"
	done 2>/dev/null
	echo
	sleep 0.25
done`

// peak returns the highest anonymous memory of the daemons during a time, in megabytes.
func (m *subject) peak(ctx context.Context, during time.Duration) (float64, error) {
	out, err := m.host.Run(ctx, "sh", "-c", peakSampling, "sh", strconv.Itoa(int(during.Seconds())))
	if err != nil {
		return 0, fmt.Errorf("sample memory: %w", err)
	}
	pages, err := m.mostPages(out)
	return float64(pages) * float64(os.Getpagesize()) / (1 << 20), err
}

// mostPages returns the pages of the daemons in the largest sample of peakSampling.
func (m *subject) mostPages(samples string) (int, error) {
	most := 0
	for sample := range strings.SplitSeq(samples, "\n\n") {
		// A name counts once: until it executes its program, a child has the name and the memory of its
		// parent.
		byName := map[string]int{}
		for line := range strings.Lines(sample) {
			fields := strings.Fields(line)
			if len(fields) < 3 || m.group(fields[2], fields[1]) != "daemons" {
				continue
			}
			pages, err := strconv.Atoi(fields[0])
			if err != nil {
				return 0, fmt.Errorf("parse sample %q: %w", line, err)
			}
			byName[fields[2]] = max(byName[fields[2]], pages)
		}
		sum := 0
		for _, pages := range byName {
			sum += pages
		}
		most = max(most, sum)
	}
	return most, nil
}
