package process

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/kelp-project/kelp/pkg/config"
)

// abandonedAfter is the age from which a temporary file belongs to no command that still runs.
const abandonedAfter = time.Hour

// UseOwnTemp keeps the temporary files of this process and its children out of /tmp, which any user can
// fill. A TMPDIR of the user stays in effect. Call restore before a restart, also after an error.
func UseOwnTemp(p config.Paths) (restore func(), err error) {
	// Containers with user namespaces must be able to pass the run directory.
	err = os.MkdirAll(p.RunDir, 0o711)
	// Shims write a file there for each exec. The directory of a login would vanish at the logout.
	err = errors.Join(err, useTemp("XDG_RUNTIME_DIR", p.RunTemp))
	if os.Getenv("TMPDIR") != "" {
		return func() {}, err
	}
	restore = func() { _ = os.Unsetenv("TMPDIR") } // it has no errors on Linux
	return restore, errors.Join(err, useTemp("TMPDIR", p.Temp))
}

func useTemp(variable, dir string) error {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return fmt.Errorf("create directory for temporary files: %w", err)
	}
	removeAbandoned(dir)
	return os.Setenv(variable, dir)
}

// removeAbandoned removes what crashes have left. It enters no directory, because containerd mounts the
// files of containers on some.
func removeAbandoned(dir string) {
	entries, _ := os.ReadDir(dir) // they only take space
	for _, e := range entries {
		info, err := e.Info()
		if err == nil && time.Since(info.ModTime()) > abandonedAfter {
			_ = os.Remove(filepath.Join(dir, e.Name()))
		}
	}
}
