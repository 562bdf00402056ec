package observe

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
)

// Load is the demand for the resources of this machine.
type Load struct {
	Average float64 // processes that run or wait for a CPU, in the last minute
	CPUs    int
	// Pressure is nil if the kernel does not measure it.
	Pressure *Pressure
}

// Pressure is the share of the last ten seconds in which tasks waited for a resource, in percent.
type Pressure struct{ CPU, Memory, IO float64 }

// The pressures from which a resource delays requests. Some task always waits for a busy CPU.
const highCPU, highMemory, highIO = 50, 10, 20

// observeLoad returns the load, and zero for what is unknown.
func observeLoad() Load {
	text, _ := os.ReadFile("/proc/loadavg")
	first, _, _ := strings.Cut(string(text), " ")
	average, _ := strconv.ParseFloat(first, 64) // 0 is unknown
	return Load{Average: average, CPUs: runtime.NumCPU(), Pressure: observePressure("/")}
}

// observePressure returns the pressure of the machine or, where that is higher, of kelp's cgroup, which
// can have limits of its own.
func observePressure(root string) *Pressure {
	measured := false
	of := func(resource string) (highest float64) {
		files, _ := filepath.Glob(filepath.Join(root, "sys/fs/cgroup/system.slice/kelp*.service", resource+".pressure"))
		for _, file := range append(files, filepath.Join(root, "proc/pressure", resource)) {
			text, _ := os.ReadFile(file)
			var percent float64
			if _, err := fmt.Sscanf(string(text), "some avg10=%f", &percent); err == nil {
				highest, measured = max(highest, percent), true
			}
		}
		return highest
	}
	if p := (Pressure{CPU: of("cpu"), Memory: of("memory"), IO: of("io")}); measured {
		return &p
	}
	return nil
}

// Shortages returns the evidence that this machine has too little CPU or memory. Either makes all that
// it measures look slow, also the disk and the network.
func (l Load) Shortages() []string {
	var found []string
	p := l.Pressure
	if p == nil && l.CPUs > 0 && l.Average > 1.5*float64(l.CPUs) {
		found = append(found, fmt.Sprintf("the machine has too little CPU: the load average is %.1f with %d CPUs", l.Average, l.CPUs))
	}
	if p != nil && p.CPU >= highCPU {
		found = append(found, fmt.Sprintf("the machine has too little CPU: tasks waited for it %.0f%% of the last 10 seconds", p.CPU))
	}
	if p != nil && p.Memory >= highMemory {
		found = append(found, fmt.Sprintf("the machine has too little memory: tasks waited for it %.0f%% of the last 10 seconds", p.Memory))
	}
	return found
}

// WaitsForDisk reports whether the kernel confirms that tasks wait for a disk.
func (l Load) WaitsForDisk() bool { return l.Pressure != nil && l.Pressure.IO >= highIO }

// SlowCause returns the evidence why this machine is slow. Without any, it says what was ruled out.
func SlowCause(e Evidence) string {
	found := e.Load.Shortages()
	if e.Load.WaitsForDisk() {
		found = append(found, fmt.Sprintf("a disk is busy: tasks waited for it %.0f%% of the last 10 seconds", e.Load.Pressure.IO))
	}
	switch {
	case len(found) > 0:
		return strings.Join(found, "; ")
	case e.Load.Pressure == nil:
		return "unknown: the CPUs of this machine are not overloaded now"
	}
	return "unknown: tasks of this machine hardly wait for CPU, memory or disks now"
}
