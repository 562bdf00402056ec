package machine

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/host/datadir"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/process/bootguard"
	"github.com/kelp-project/kelp/pkg/upgrade/installation"
)

// Rollback returns to the previous version. It cancels an upgrade that is not confirmed yet, or
// else installs the program that the last upgrade kept.
func (u *Upgrade) Rollback(ctx context.Context, timeout time.Duration) error {
	r, pending, err := u.store().Pending()
	if err != nil {
		return err
	}
	if pending {
		if err := u.abandon(ctx, r, "rolled back by the user"); err != nil {
			return err
		}
		var failed *FailedError
		if err := u.Await(ctx, r); !errors.As(err, &failed) || failed.RollbackErr != nil {
			return err
		}
		return nil
	}
	previous := bootguard.Previous(u.Running.Program)
	if _, err := os.Stat(previous); errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("no previous version to roll back to: %s does not exist", previous)
	}
	if err := u.checkPreviousFormat(); err != nil {
		return err
	}
	return u.Run(ctx, Request{Source: previous, Timeout: timeout, ranBefore: true})
}

// checkPreviousFormat returns an error that names the way back if the last upgrade has changed the format. The
// snapshot that the previous binary has saved shows its format. Without it, that binary refuses in its rehearsal.
func (u *Upgrade) checkPreviousFormat() error {
	last, _, err := u.store().LastOutcome()
	if err != nil || !last.Succeeded || last.To != u.Running.Version || last.Snapshot == "" {
		return nil
	}
	saved, _ := store.OwnerOf(u.Config).Located().List() // a missing disk must not prevent a rollback
	for _, e := range saved {
		if e.Name == last.Snapshot && e.Format > 0 && e.Format < datadir.Current {
			return hint.New(fmt.Sprintf("kelp %s has format %d, and cannot open the data of format %d", last.From, e.Format, datadir.Current),
				"the only way back is to restore the snapshot "+e.Name+" with that version; see docs/recover.md, \"Return to an older minor release or format\"")
		}
	}
	return nil
}

// WayBack returns the request that undoes what an Upgrade has done to this machine. It accepts only the
// binary that this Upgrade has replaced.
func (u *Upgrade) WayBack(upgrade string, timeout time.Duration) (Request, error) {
	last, _, err := u.store().LastOutcome()
	if err != nil {
		return Request{}, err
	}
	if last.RequestedBy != upgrade || last.To != u.Running.Version || last.FromSHA256 == "" {
		return Request{}, errors.New("this upgrade was not the last change of the machine")
	}
	return Request{
		Source: bootguard.Previous(u.Running.Program), SHA256: last.FromSHA256, Version: last.From,
		RequestedBy: upgrade + installation.TakeBackSuffix, Timeout: timeout, takesBack: true,
	}, nil
}

// stagePrevious links the binary of a way back. Its checksum shows that it has run in this cluster.
func stagePrevious(r Request, path string) (Program, error) {
	if err := errors.Join(atomicfile.Remove(path), os.Link(r.Source, path)); err != nil {
		return Program{}, fmt.Errorf("take previous program: %w", err)
	}
	sum, err := sumOfFile(path)
	if err != nil {
		return Program{}, err
	}
	if sum != r.SHA256 {
		return Program{}, fmt.Errorf("%s is no longer the program from before the upgrade", r.Source)
	}
	return Program{Version: Version{Kelp: r.Version}, SHA256: sum}, atomicfile.SyncDir(filepath.Dir(path))
}

// Run upgrades this machine and waits for the result.
func (u *Upgrade) Run(ctx context.Context, r Request) error {
	if !r.ranBefore {
		u.warnOfHold(ctx)
	}
	record, err := u.Prepare(ctx, r)
	if err != nil {
		return err
	}
	u.Progress.Step("restarting kelp, pods keep running")
	if err := u.Switch(ctx); err != nil {
		return errors.Join(err, u.store().Abandon(record.ID, "restart failed: "+err.Error()))
	}
	return u.Await(ctx, record)
}
