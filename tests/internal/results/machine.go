package results

import (
	"cmp"
	"fmt"
	"os"
	"regexp"
	"runtime"
	"strings"
)

// Machine describes this machine.
func Machine() string {
	model, memory := "unknown processor", "unknown memory"
	if text, err := os.ReadFile("/proc/cpuinfo"); err == nil {
		model = field(string(text), "model name")
	}
	if text, err := os.ReadFile("/proc/meminfo"); err == nil {
		var kB float64
		if _, err := fmt.Sscan(field(string(text), "MemTotal"), &kB); err == nil {
			memory = fmt.Sprintf("%.0f GB", kB/1e6)
		}
	}
	release, err := os.ReadFile("/proc/sys/kernel/osrelease")
	if err != nil {
		release = []byte("unknown")
	}
	return fmt.Sprintf("%d x %s, %s, Linux %s", runtime.NumCPU(), model, memory, kernelVersion(string(release)))
}

// kernelVersion returns the release of a kernel without its local suffix: 6.1.0 for 6.1.0-18-amd64.
func kernelVersion(release string) string {
	return cmp.Or(regexp.MustCompile(`^\d+(\.\d+){1,2}`).FindString(release), "unknown")
}

func field(text, name string) string {
	for _, line := range strings.Split(text, "\n") {
		if key, value, ok := strings.Cut(line, ":"); ok && strings.TrimSpace(key) == name {
			return strings.TrimSpace(value)
		}
	}
	return "unknown " + name
}
