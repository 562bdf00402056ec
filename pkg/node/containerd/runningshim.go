package containerd

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/prometheus/procfs"

	"github.com/kelp-project/kelp/pkg/health"
)

// runningShim is a shim with the directories of its containers.
type runningShim struct {
	socket  string
	bundles []string
}

func runningShims(dir string) []runningShim {
	entries, _ := os.ReadDir(dir) // it is missing before the first pod
	bySocket := map[string][]string{}
	for _, e := range entries {
		bundle := filepath.Join(dir, e.Name())
		var bootstrap struct{ Address, Protocol string }
		if readBundleFile(bundle, "bootstrap.json", &bootstrap) && bootstrap.Protocol == "ttrpc" {
			socket := strings.TrimPrefix(bootstrap.Address, "unix://")
			bySocket[socket] = append(bySocket[socket], bundle)
		}
	}
	var shims []runningShim
	for socket, bundles := range bySocket {
		shims = append(shims, runningShim{socket, bundles})
	}
	return shims
}

// readBundleFile decodes a file, unless its container is being created or deleted.
func readBundleFile(bundle, name string, into any) bool {
	text, err := os.ReadFile(filepath.Join(bundle, name))
	return err == nil && json.Unmarshal(text, into) == nil
}

func (s runningShim) problem() error {
	process := "at " + s.socket
	if pid := s.process(); pid != 0 {
		process = "with process ID " + strconv.Itoa(pid)
	}
	return health.Problem{
		Code: health.ShimUnresponsive, Object: s.socket,
		Cause: fmt.Sprintf("the shim %s does not respond, so these pods cannot log, run commands or stop: %s", process, strings.Join(podsOf(s.bundles), ", ")),
	}
}

// annotations are those that the CRI plugin gives each container.
type annotations struct {
	Namespace string `json:"io.kubernetes.cri.sandbox-namespace"`
	Pod       string `json:"io.kubernetes.cri.sandbox-name"`
	Type      string `json:"io.kubernetes.cri.container-type"`
}

func readAnnotations(bundle string) (a annotations, found bool) {
	var spec struct{ Annotations annotations }
	found = readBundleFile(bundle, "config.json", &spec)
	return spec.Annotations, found
}

func isSandbox(bundle string) bool {
	a, _ := readAnnotations(bundle)
	return a.Type == "sandbox"
}

// podsOf returns the sorted names of the pods to which bundles belong.
func podsOf(bundles []string) []string {
	var pods []string
	for _, bundle := range bundles {
		if a, found := readAnnotations(bundle); found {
			pods = append(pods, a.Namespace+"/"+a.Pod)
		}
	}
	slices.Sort(pods)
	return slices.Compact(pods)
}

// process returns the ID of the shim, or 0. The ID of an ended container can belong to another shim's
// by now, so its cgroup must have the container's name.
func (s runningShim) process() int {
	for _, bundle := range s.bundles {
		var container int
		if !readBundleFile(bundle, "init.pid", &container) {
			continue
		}
		cgroups, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cgroup", container))
		parent := statOf(statOf(container).PPID)
		if parent.Comm == "containerd-shim" && strings.Contains(string(cgroups), filepath.Base(bundle)) {
			return parent.PID
		}
	}
	return 0
}

// statOf returns the zero value for a process that has ended.
func statOf(pid int) procfs.ProcStat {
	process, err := procfs.NewProc(pid)
	if err != nil {
		return procfs.ProcStat{}
	}
	stat, _ := process.Stat()
	return stat
}
