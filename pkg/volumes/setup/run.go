package setup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/internal/progress"
	"github.com/kelp-project/kelp/pkg/volumes/internal/shadow"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// run is a plan that is being carried out.
type run struct {
	Plan
	show  progress.Func
	flags volumedir.Flags

	source *os.File // the old directory, from the first copy on
	mirror shadow.Mirror
}

type step func(context.Context) error

// copySteps leave the old directory as it is. The last one begins the switch.
func (r *run) copySteps() []step {
	return []step{r.discardEarlier, r.recordIntent, r.allocate, r.format, r.mountStaging, r.copyLive, r.pause, r.copyRest, r.compare, r.beginSwitch}
}

// switchSteps are safe to repeat, and undoSwitch reverses them.
func (r *run) switchSteps() []step { return []step{r.moveOld, r.addToFstab, r.mountStorage} }

// finishSteps are safe to repeat.
func (r *run) finishSteps() []step { return []step{r.unbindOld, r.bindNew, r.endSwitch} }

func take(ctx context.Context, steps []step) error {
	for _, next := range steps {
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := next(ctx); err != nil {
			return err
		}
	}
	return nil
}

// Run carries out the plan. It returns where the old data is, or "" if there was none.
func (p Plan) Run(ctx context.Context, show progress.Func) (old string, _ error) {
	r, err := p.begin(ctx, show)
	if err != nil {
		return "", err
	}
	defer r.close()
	lasting := context.WithoutCancel(ctx) // a signal must not leave the pods stopped
	if !r.Finishes {
		if err := take(ctx, r.copySteps()); err != nil {
			return "", r.giveUp(lasting, err)
		}
	}
	show.Stepf("mounting %s", p.machine.Storage)
	if err := take(lasting, r.switchSteps()); err != nil {
		return "", r.giveUp(lasting, err)
	}
	if err := take(lasting, r.finishSteps()); err != nil {
		return "", unfinished(err)
	}
	if unix.Rmdir(r.Old) == nil || !exists(r.Old) {
		return "", nil
	}
	return filepath.EvalSymlinks(r.Old)
}

// begin excludes other setups. It then plans again, because a question can have waited for hours.
func (p Plan) begin(ctx context.Context, show progress.Func) (*run, error) {
	if err := atomicfile.MkdirAll(filepath.Dir(p.machine.Storage), 0o700); err != nil {
		return nil, err
	}
	flags, err := p.machine.storage().OpenFlags()
	if err != nil {
		return nil, err
	}
	r := &run{show: show, flags: flags}
	if err := r.planAgain(ctx, p); err != nil {
		r.close()
		return nil, err
	}
	return r, nil
}

func (r *run) planAgain(ctx context.Context, confirmed Plan) (err error) {
	if err := r.flags.Raise(volumedir.SettingUp); err != nil {
		return err
	}
	if r.flags.IsRaised(volumedir.SettingUp) {
		return errors.New("another kelp volume setup is running on this machine")
	}
	r.Plan, err = confirmed.machine.Plan(ctx, confirmed.request)
	switch {
	case err != nil:
		return err
	case r.Finishes != confirmed.Finishes, r.size != confirmed.size:
		return hint.New("the machine has changed since the plan", "run the command again")
	case r.pods > 0:
		return r.machine.StopPods(ctx, nil) // without a runtime, the copy would be in vain
	}
	return nil
}

func (r *run) close() {
	r.flags.Close()
	_ = r.source.Close() // it is nil, or was only read
}

// giveUp returns to the old directory after an error. It frees the new file system unless that was complete.
func (r *run) giveUp(ctx context.Context, cause error) error {
	if exists(r.machine.storage().SwitchFile()) {
		if err := r.undoSwitch(ctx); err != nil {
			return unfinished(errors.Join(cause, err))
		}
	} else if err := r.discard(ctx); err != nil {
		cause = errors.Join(cause, err)
	}
	return fmt.Errorf("%w; the volumes stay in their old directory", cause)
}

func unfinished(err error) error {
	return hint.Wrap(err, "pods wait for their volumes: correct the cause, and run the command again")
}
