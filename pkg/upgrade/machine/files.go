package machine

import (
	"context"
	"os"

	"github.com/kelp-project/kelp/pkg/internal/child"
	"github.com/kelp-project/kelp/pkg/process/bootguard"
	"github.com/kelp-project/kelp/pkg/upgrade/installation"
)

// bringFiles installs the unit and the scripts for a pending upgrade: those that its version has had on this
// machine, or else those in its binary.
func (u *Upgrade) bringFiles(ctx context.Context, r Request, pending bootguard.Record) error {
	here := installation.At(u.Config.Paths())
	if err := here.RestoreFiles(ctx, pending.To); err != nil || r.takesBack {
		return err
	}
	dir, err := os.MkdirTemp("", "kelp-packaging-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	limited, cancel := context.WithTimeout(ctx, versionTimeout)
	defer cancel()
	if _, err := child.Output(limited, pending.Candidate, "packaging", dir); err != nil {
		return err
	}
	return here.Adopt(ctx, os.DirFS(dir), pending.Program, pending.From)
}
