package restic

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/child"
)

// InstallHint says how to get restic. It fits a machine without restic and one whose package is too old,
// such as Ubuntu 22.04, because the first can turn out to be the second.
const InstallHint = "run apt-get install restic, or put a release from restic.net into /usr/local/bin if the package is older than 0.14"

// ErrMissing is returned by Find if the machine has no restic.
var ErrMissing = errors.New("restic is not installed")

// The minor versions that added what kelp uses.
const (
	oldest          = 14
	withSparse      = 15
	withRawLinks    = 16
	withOverwrite   = 17
	withXattrFilter = 18
)

// Program is an installed restic.
type Program struct {
	Path    string
	Version string

	major, minor int
}

// Find returns the restic in dir, or else the one in PATH. It returns an error if that is too old.
func Find(ctx context.Context, dir string) (Program, error) {
	path, err := exec.LookPath(filepath.Join(dir, "restic"))
	if err != nil {
		if path, err = exec.LookPath("restic"); err != nil {
			return Program{}, ErrMissing
		}
	}
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	out, err := child.Output(ctx, path, "version")
	if err != nil {
		return Program{}, err
	}
	return parseVersion(path, out)
}

func parseVersion(path, output string) (Program, error) {
	p := Program{Path: path}
	if _, err := fmt.Sscanf(output, "restic %s", &p.Version); err != nil {
		return Program{}, fmt.Errorf("%s is not restic: it reports no version", path)
	}
	if _, err := fmt.Sscanf(p.Version, "%d.%d", &p.major, &p.minor); err != nil {
		return Program{}, fmt.Errorf("%s reports the invalid version %q", path, p.Version)
	}
	if !p.atLeast(oldest) {
		return Program{}, fmt.Errorf("restic %s in %s is too old", p.Version, path)
	}
	return p, nil
}

func (p Program) atLeast(minor int) bool { return p.major > 0 || p.minor >= minor }

// RestoresHoles reports whether Restore can write sparse files.
func (p Program) RestoresHoles() bool { return p.atLeast(withSparse) }

// KeepsRawLinks reports whether Backup and Restore keep targets of links that are not UTF-8. Other
// versions replace each invalid byte with U+FFFD.
func (p Program) KeepsRawLinks() bool { return p.atLeast(withRawLinks) }

// RestoresChanges reports whether Restore can update an earlier copy.
func (p Program) RestoresChanges() bool { return p.atLeast(withOverwrite) }
