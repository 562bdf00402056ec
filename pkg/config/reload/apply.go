package reload

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/config"
)

// Limits of the confirmation period.
const (
	minPeriod = 5 * time.Second
	maxPeriod = 24 * time.Hour
)

// Diff returns the differences between the running configuration and the file, or a replacement of
// the file. It returns them also with an error about an invalid change.
func (r *Reloader) Diff(ctx context.Context, replacement *config.Text) (changes []config.Change, err error) {
	if notRunning := r.do(ctx, func(ctx context.Context) { _, _, changes, err = r.load(ctx, replacement) }); notRunning != nil {
		return nil, notRunning
	}
	return changes, err
}

// Apply replaces the configuration file and applies the changes. If period is not 0, the previous
// file is restored after this time unless Confirm is called.
func (r *Reloader) Apply(ctx context.Context, text config.Text, period time.Duration) (s State, err error) {
	if notRunning := r.do(ctx, func(ctx context.Context) { s, err = r.replace(ctx, text, period) }); notRunning != nil {
		return State{}, notRunning
	}
	return s, err
}

func (r *Reloader) replace(ctx context.Context, text config.Text, period time.Duration) (State, error) {
	if err := r.file.checkConfirmed(); err != nil {
		return State{}, err
	}
	var until time.Time
	if period != 0 {
		if period < minPeriod || period > maxPeriod {
			return State{}, fmt.Errorf("invalid confirmation period %s; use %s to %s", config.Duration(period), minPeriod, config.Duration(maxPeriod))
		}
		until = time.Now().Add(period)
	}
	if _, _, _, err := r.load(ctx, &text); err != nil {
		return State{}, err
	}
	if err := r.file.replace(text.Data, until); err != nil {
		return State{}, err
	}
	log.G(ctx).WithField("path", r.file.path).Info("replaced configuration file")
	r.publish(State{File: r.file.path, Failed: maps.Clone(r.failed)}) // without the changes of the last file
	r.reload(ctx)
	return r.State(), nil
}

// Confirm makes the last change permanent.
func (r *Reloader) Confirm(ctx context.Context) (err error) {
	if notRunning := r.do(ctx, func(ctx context.Context) { err = r.confirm(ctx) }); notRunning != nil {
		return notRunning
	}
	return err
}

func (r *Reloader) confirm(ctx context.Context) error {
	if _, found, err := r.file.pending(); err != nil {
		return err
	} else if !found {
		return errors.New("nothing to confirm: the last change was already confirmed or reverted")
	}
	if err := r.file.confirm(); err != nil {
		return err
	}
	r.unconfirmed = false
	r.publish(r.State())
	log.G(ctx).WithField("path", r.file.path).Info("confirmed configuration")
	return nil
}

// revert restores and applies the previous configuration file. It restarts the process if that
// started with the unconfirmed configuration and some settings need a restart.
func (r *Reloader) revert(ctx context.Context) {
	p, found, err := r.file.pending()
	if err == nil && found {
		err = r.file.revert(p)
	}
	if err != nil {
		r.retryAt = time.Now().Add(interval)
		log.G(ctx).WithError(err).WithField("retry", interval).Error("failed to revert configuration that was not confirmed in time")
		return
	}
	log.G(ctx).WithField("path", r.file.revertedPath()).Warn("reverted configuration that was not confirmed in time, and saved it")
	r.reload(ctx)
	if r.unconfirmed && len(r.State().NeedsRestart) > 0 && r.opts.Restart != nil {
		log.G(ctx).Warn("restarting with the previous configuration")
		r.opts.Restart()
	}
	r.unconfirmed = false
}
