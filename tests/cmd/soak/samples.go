package main

import (
	"encoding/json"
	"fmt"
	"os"
	"strconv"
	"strings"
)

const megabyte = 1 << 20

// resource is something that must not keep growing.
type resource struct {
	name   string
	metric string  // in the output of sampleScript
	unit   float64 // in those of the metric
	noise  float64 // the rise from one part of a run to the next that means nothing
}

var resources = []resource{
	{"goroutines", "go_goroutines", 1, 3},
	{"open files", "process_open_fds", 1, 2},
	{"MB live heap", "go_gc_heap_live_bytes", megabyte, 3},
	{"mounts", "mounts", 1, 0},
	{"lines of nftables", "nftables", 1, 0},
	{"datastore keys", "etcd_debugging_mvcc_keys_total", 1, 5},
	{"MB datastore", "etcd_mvcc_db_total_size_in_use_in_bytes", megabyte, 0.5},
	{"data files", "data_files", 1, 2},
	{"MB data", "data_bytes", megabyte, 2},
}

// sampleScript prints names with values. It leaves out etcd's log, which reaches its limit only after
// hours.
const sampleScript = `for component in shared etcd; do
	curl -sSf --max-time 60 --retry 3 --unix-socket /run/kelp/kelp.sock "http://kelp/metrics?component=$component"
done
echo mounts $(wc -l </proc/1/mountinfo)
echo nftables $(nft --stateless list ruleset | wc -l)
usage() { du -sxc --exclude=wal --exclude='*.snap' "$1" /var/lib/kelp /var/lib/kubelet | tail -1 | cut -f1; }
echo data_files $(usage --inodes)
echo data_bytes $(usage --block-size=1)`

// history contains a sample for each round, by host and by the name of the resource.
type history map[string]map[string][]float64

// add adds the output of sampleScript. A missing value is an error, because it would look constant.
func (h history) add(host, output string) error {
	values := map[string]string{}
	for line := range strings.Lines(output) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		values[name] = value
	}
	if h[host] == nil {
		h[host] = map[string][]float64{}
	}
	for _, r := range resources {
		value, err := strconv.ParseFloat(values[r.metric], 64)
		if err != nil || value <= 0 {
			return fmt.Errorf("measure %s on %s: the value is %q", r.metric, host, values[r.metric])
		}
		h[host][r.name] = append(h[host][r.name], value/r.unit)
	}
	return nil
}

// latest describes the last samples of a host.
func (h history) latest(host string) string {
	var parts []string
	for _, r := range resources {
		samples := h[host][r.name]
		parts = append(parts, fmt.Sprintf("%.0f %s", samples[len(samples)-1], r.name))
	}
	return strings.Join(parts, ", ")
}

func (h history) write(path string) error {
	text, err := json.Marshal(h)
	if err != nil {
		return fmt.Errorf("encode samples: %w", err)
	}
	return os.WriteFile(path, text, 0o644)
}
