package preflight

import (
	"bufio"
	"compress/gzip"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"
)

// KernelBuild describes the configuration of the kernel.
type KernelBuild struct {
	Release string            // as reported by uname
	Options map[string]string // by name without CONFIG_, nil if unknown
	Source  string            // file with the options
}

// kernelOptions are the options that kelp needs and cannot test otherwise.
var kernelOptions = []struct {
	name     string
	feature  string // that needs the option
	required bool   // kelp does not work without it
}{
	{"PID_NS", "containers", true},
	{"IPC_NS", "containers", true},
	{"UTS_NS", "containers", true},
	{"NET_NS", "containers", true},
	{"CFS_BANDWIDTH", "CPU limits", false},
	{"SECCOMP_FILTER", "seccomp profiles", false},
	{"POSIX_MQUEUE", "message queues in containers", false},
	{"KEYS", "session keyrings of containers", false},
	{"NF_CONNTRACK", "Services", true},
	{"NF_NAT", "Services", true},
}

// observeKernelBuild reads the options from the usual files of distributions.
func observeKernelBuild(root string) KernelBuild {
	var b KernelBuild
	var name unix.Utsname
	if unix.Uname(&name) == nil {
		b.Release = unix.ByteSliceToString(name.Release[:])
	}
	for _, path := range []string{"proc/config.gz", "boot/config-" + b.Release, "usr/lib/modules/" + b.Release + "/config"} {
		path = filepath.Join(root, path)
		if options, err := readOptions(path); err == nil {
			b.Options, b.Source = options, path
			break
		}
	}
	return b
}

func readOptions(path string) (map[string]string, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	var r io.Reader = file
	if strings.HasSuffix(path, ".gz") {
		if r, err = gzip.NewReader(file); err != nil {
			return nil, err
		}
	}
	options := map[string]string{}
	lines := bufio.NewScanner(r)
	for lines.Scan() {
		if name, value, ok := strings.Cut(strings.TrimPrefix(lines.Text(), "CONFIG_"), "="); ok {
			options[name] = value
		}
	}
	return options, lines.Err()
}

func checkKernelBuild(b KernelBuild) []Finding {
	const check = "kernel"
	found := []Finding{good(check, "Linux "+b.Release)}
	if b.Options == nil {
		return found
	}
	missing := 0
	for _, o := range kernelOptions {
		if b.Options[o.name] != "" {
			continue
		}
		missing++
		text, fix := fmt.Sprintf("the kernel lacks CONFIG_%s (%s), which is needed for %s", o.name, b.Source, o.feature), "use a kernel with this option, such as that of a distribution"
		if o.required {
			found = append(found, failure(check, text, fix))
		} else {
			found = append(found, warning(check, text, fix))
		}
	}
	if missing == 0 {
		found = append(found, good(check, "the kernel has all required options ("+b.Source+")"))
	}
	return found
}
