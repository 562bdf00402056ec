package machine

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"time"

	"github.com/kelp-project/kelp/pkg/process/bootguard"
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
	return u.Run(ctx, Request{Source: previous, Timeout: timeout, ranBefore: true})
}

// Run upgrades this machine and waits for the result.
func (u *Upgrade) Run(ctx context.Context, r Request) error {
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
