package shim

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"

	"github.com/opencontainers/runtime-spec/specs-go"
)

// Annotations of containerd.
const (
	groupAnnotation = "io.containerd.runc.v2.group"
	typeAnnotation  = "io.kubernetes.cri.container-type"
)

// Files of a bundle.
const (
	specFile = "config.json"
	// rootDir is where the files of the container are mounted.
	rootDir = "rootfs"
	// logFile is a pipe, which containerd copies to its log.
	logFile = "log"
	// deletedFile exists when the runtime has deleted the container, and its files are unmounted.
	deletedFile = "deleted"
	// runtimeLogFile gets the errors of runc. Upstream reads only the last error, but keeps all.
	runtimeLogFile = "log.json"
)

// maxRuntimeLog limits runtimeLogFile, which is in memory.
const maxRuntimeLog = 16 << 10

// trimRuntimeLog empties the log of runc in a bundle if it is large. runc appends to it, also afterwards.
func trimRuntimeLog(dir string) {
	path := filepath.Join(dir, runtimeLogFile)
	info, err := os.Stat(path)
	if err == nil && info.Size() > maxRuntimeLog {
		_ = os.Truncate(path, 0) // the next process tries again
	}
}

// bundle is the directory of a container. Its name is the container's ID.
type bundle struct {
	dir  string
	spec specs.Spec
}

func readBundle(dir string) (*bundle, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, fmt.Errorf("find bundle: %w", err)
	}
	text, err := os.ReadFile(filepath.Join(dir, specFile))
	if err != nil {
		return nil, err
	}
	b := &bundle{dir: dir}
	if err := json.Unmarshal(text, &b.spec); err != nil {
		return nil, fmt.Errorf("decode %s of %s: %w", specFile, dir, err)
	}
	return b, nil
}

func (b *bundle) save() error {
	text, err := json.Marshal(b.spec)
	if err != nil {
		return fmt.Errorf("encode %s of %s: %w", specFile, b.dir, err)
	}
	return os.WriteFile(filepath.Join(b.dir, specFile), text, 0o600)
}

// isSandbox reports whether this is the pause container of a pod.
func (b *bundle) isSandbox() bool { return b.spec.Annotations[typeAnnotation] == "sandbox" }

// allowOnlyNativeCalls removes the system calls of 32-bit programs from the seccomp filter. runc
// compiles the filter for each container, and spends most of that time on them.
func (b *bundle) allowOnlyNativeCalls() {
	linux := b.spec.Linux
	if linux != nil && linux.Seccomp != nil {
		linux.Seccomp.Architectures = nil
	}
}
