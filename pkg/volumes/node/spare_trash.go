package node

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// sparingTrash runs a function that writes a copy beside a volume. Meanwhile the sweeper does not make
// room, because the trash can have the newest data of that very claim. If the disk runs short while the
// trash has entries, the copy gives way instead.
func (t *task) sparingTrash(ctx context.Context, at job.Target, write func(context.Context) error) error {
	storage := t.storage()
	if err := t.checkDisk(at.Directory); err != nil {
		return err
	}
	if err := storage.Make(); err != nil {
		return err
	}
	release, err := storage.Trash().Protect()
	if err != nil {
		return err
	}
	defer release()
	writing, stop := context.WithCancelCause(ctx)
	var watching sync.WaitGroup
	watching.Go(func() {
		for poll.Pause(writing, sweepInterval); writing.Err() == nil; poll.Pause(writing, sweepInterval) {
			if err := t.checkSweeperRests(); err != nil {
				stop(err)
			}
		}
	})
	err = write(writing)
	stop(nil)
	watching.Wait()
	short := t.checkSweeperRests()
	if short == nil {
		return err
	}
	return errors.Join(short, storage.Clean(ctx, at.Directory, volumedir.Origin{}))
}

// checkSweeperRests returns an error if the sweeper would delete an entry for lack of space.
func (t *task) checkSweeperRests() error {
	r := t.reclaimer()
	short, _ := r.short(r.trash.Dir(), 0) // without a trash, it has nothing to delete
	if !short {
		return nil
	}
	if entries, _ := r.trash.ListExpendable(); len(entries) == 0 {
		return nil
	}
	return fmt.Errorf("the disk of %s has filled up (%w): kelp volume list --deleted shows what its trash has", t.storage().Dir(), unix.ENOSPC)
}
