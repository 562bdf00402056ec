package reload

import (
	"context"
	"errors"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/arguments"
	"github.com/kelp-project/kelp/pkg/internal/wakeup"
	"github.com/kelp-project/kelp/pkg/internal/watch"
)

// interval is the time between checks without a file event. It retries appliers that failed, and
// finds changes that inotify does not report, such as those on network file systems.
const interval = time.Minute

// Source is where the configuration of a running process comes from.
type Source struct {
	// File is the path of the configuration file. It need not exist.
	File string
	// Load loads the configuration from all sources, completes and validates it. A replacement is
	// used instead of the content of File.
	Load func(replacement *config.Text) (config.Config, config.Origins, error)
	// Origins belong to the configuration that the process started with.
	Origins config.Origins
	// Last is the last valid configuration of this machine, nil before kelp was ready on it.
	Last        *config.Config
	LastOrigins config.Origins
	// Invalid is why the process started with Last instead of the current configuration, or "".
	Invalid string
	// Replaced are the paths of the settings for which the process uses the last working inputs of a
	// component. Configured contains the user's values for them.
	Replaced   []string
	Configured config.Config
	// LoadNext is like Load with the variables that the next start of the service will get. It reports
	// false if those are the variables of this process. It can be nil.
	LoadNext func() (cfg config.Config, origins config.Origins, differs bool, err error)
}

// Applier applies live settings to a part of kelp.
type Applier struct {
	Name     string
	Settings []string // paths of the settings
	Apply    func(context.Context, config.Config) error
}

// Options are the options of New.
type Options struct {
	Source  Source
	Running config.Config // the configuration that the process started with
	// WatchFiles are further files that the configuration depends on.
	WatchFiles []string
	// Appliers are called in this order.
	Appliers []Applier
	// Check returns an error if kelp could not start with the configuration. It can be nil.
	Check func(context.Context, config.Config) error
	// Invalid is called with the reason when the configuration is invalid, and with "" when it is
	// valid. It can be nil.
	Invalid func(reason string)
	// Restart restarts the process.
	Restart func()
	// RestartNow reports whether changes that need a restart justify one, for example because a
	// component failed. It can be nil.
	RestartNow func() bool
}

// Reloader applies changes of the configuration to the running process.
type Reloader struct {
	opts     Options
	file     configFile
	changed  wakeup.Signal
	reloaded wakeup.Signal
	requests chan func(context.Context) // run by Run, one at a time
	state    atomic.Pointer[State]
	host     atomic.Pointer[[]string] // the facts of the host that have changed

	// The other fields are only used by Run and by requests.
	running     config.Config
	origins     config.Origins
	failed      map[string]string // errors by name of the applier
	checked     *config.Config    // last configuration that passed Options.Check
	accepted    *accepted
	unconfirmed bool      // the process started with an unconfirmed configuration
	retryAt     time.Time // next attempt after a failed revert
}

// Locate adds to errors about arguments of components where the user set them.
func Locate(err error, cfg config.Config, origins config.Origins) error {
	return arguments.Locate(err, func(p *arguments.Problem) string { return origins.Argument(cfg, p.Component, p.Argument) })
}

// New returns a Reloader for a process that has started with Options.Running.
func New(opts Options) *Reloader {
	configured := opts.Running.Merge(opts.Source.Configured, opts.Source.Replaced)
	r := &Reloader{
		opts: opts, file: configFile{opts.Source.File}, changed: wakeup.New(), reloaded: wakeup.New(), requests: make(chan func(context.Context)),
		running: configured, origins: opts.Source.Origins, failed: map[string]string{},
		accepted: newAccepted(configured, opts.Source.Origins),
	}
	_, r.unconfirmed, _ = r.file.pending() // an error is reported by Apply and Confirm
	r.state.Store(&State{File: opts.Source.File, Problem: opts.Source.Invalid, Restored: opts.Source.Invalid != ""})
	return r
}

// Ready stores the configuration for starts with an invalid one. Call it when kelp has become ready.
func (r *Reloader) Ready(ctx context.Context) {
	if err := r.accepted.enable(); err != nil {
		log.G(ctx).WithError(err).Error("failed to store valid configuration")
	}
}

// State returns the state of the configuration. It is safe for concurrent use.
func (r *Reloader) State() State { return *r.state.Load() }

// StatusMessage returns what kelp status shows, or "".
func (r *Reloader) StatusMessage() string { return r.State().message(time.Now()) }

// Run applies changes until ctx is done.
func (r *Reloader) Run(ctx context.Context) error {
	if reason := r.State().Problem; reason != "" {
		health.Report(ctx, health.ConfigInvalid, errors.New(reason))
	}
	ctx, stop := context.WithCancel(ctx)
	var watcher sync.WaitGroup
	defer watcher.Wait()
	defer stop()
	watcher.Go(func() {
		if err := watch.Files(ctx, r.files, nil, r.changed.Send); err != nil && ctx.Err() == nil {
			log.G(ctx).WithError(err).WithField("retry", interval).Warn("failed to watch configuration files, checking them periodically")
		}
	})
	r.publish(r.State())
	tick := time.Tick(interval)
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-r.changed:
			r.reload(ctx)
		case <-tick:
			r.reload(ctx)
		case request := <-r.requests:
			request(ctx)
		case <-r.file.timer(time.Now(), r.retryAt):
			r.revert(ctx)
		}
	}
}

// files returns the files to watch. The name of the drop-in makes the watcher watch its directory.
func (r *Reloader) files() []string {
	file := r.opts.Source.File
	return append([]string{file, config.DropIns(file) + "/any.yaml"}, r.opts.WatchFiles...)
}

// do lets Run call a function and waits until it returns.
func (r *Reloader) do(ctx context.Context, request func(context.Context)) error {
	done := make(chan struct{})
	select {
	case r.requests <- func(ctx context.Context) { defer close(done); request(ctx) }:
	case <-ctx.Done():
		return errors.New("configuration cannot be read or changed while kelp starts or stops; try again")
	}
	<-done
	return nil
}

// Refresh applies changes of the files now, without the wait for their watcher.
func (r *Reloader) Refresh(ctx context.Context) error { return r.do(ctx, r.reload) }

// reload applies the current configuration, or reports why it is invalid.
func (r *Reloader) reload(ctx context.Context) {
	_ = ProtectSecrets(r.opts.Source.File, r.running) // the start has logged why a mode cannot change
	health.Report(ctx, health.InputIgnored, unreadInputs(r.opts.Source.File, r.running))
	desired, origins, _, err := r.load(ctx, nil)
	if err != nil {
		r.reject(ctx, err)
		return
	}
	r.apply(ctx, desired, origins)
}

// load returns the configuration and its differences from the running one. It returns an error if
// the configuration is invalid, changes a fixed setting, or would prevent the next start.
func (r *Reloader) load(ctx context.Context, replacement *config.Text) (config.Config, config.Origins, []config.Change, error) {
	desired, origins, err := r.keepAddresses(r.opts.Source.Load(replacement))
	if err != nil {
		return desired, origins, nil, err
	}
	changes := config.Diff(r.running, r.origins, desired, origins)
	if err := checkFixed(changes); err != nil {
		return desired, origins, changes, err
	}
	return desired, origins, changes, Locate(r.check(ctx, desired, changes), desired, origins)
}

// check calls Options.Check once for each changed configuration.
func (r *Reloader) check(ctx context.Context, desired config.Config, changes []config.Change) error {
	if len(changes) == 0 || r.opts.Check == nil || r.checked != nil && reflect.DeepEqual(*r.checked, desired) {
		return nil
	}
	if err := r.opts.Check(ctx, r.withReplaced(desired, changes)); err != nil {
		return err
	}
	r.checked = &desired
	return nil
}

// reject reports an invalid configuration, and logs it once.
func (r *Reloader) reject(ctx context.Context, err error) {
	s := r.State()
	if s.Problem != err.Error() {
		log.G(ctx).WithError(err).WithField("path", s.File).Error("ignored invalid configuration")
	}
	s.Problem = err.Error()
	health.Report(ctx, health.ConfigInvalid, err)
	r.publish(s)
}

// apply applies the live settings and reports those that need a restart.
func (r *Reloader) apply(ctx context.Context, desired config.Config, origins config.Origins) {
	old := r.State()
	var live, restart []config.Change
	for _, c := range config.Diff(r.running, r.origins, desired, origins) {
		if c.TakesEffect == config.Live {
			live = append(live, c)
		} else {
			restart = append(restart, c)
		}
	}
	settings := config.Settings(live)
	r.running, r.origins = r.running.Merge(desired, settings), r.origins.Merge(origins, settings)
	r.callAppliers(ctx, settings)
	if old.Problem != "" {
		log.G(ctx).WithField("path", old.File).Info("configuration is valid again")
		health.Report(ctx, health.ConfigInvalid, nil)
	}
	applied := old.Applied
	if len(live) > 0 {
		applied = live
		log.G(ctx).WithField("name", strings.Join(settings, ",")).Info("applied configuration changes")
	}
	if names := config.Settings(restart); len(names) > 0 && !slices.Equal(names, config.Settings(old.NeedsRestart)) {
		log.G(ctx).WithField("name", strings.Join(names, ",")).Warn("configuration changes need a restart")
		if r.opts.RestartNow != nil && r.opts.RestartNow() {
			log.G(ctx).Warn("restarting to apply configuration changes, because a component failed")
			r.opts.Restart()
		}
	}
	r.followAddress(ctx, desired, origins)
	if err := r.accepted.replace(desired, origins); err != nil {
		log.G(ctx).WithError(err).Error("failed to store valid configuration")
	}
	r.publish(State{File: old.File, NeedsRestart: restart, Applied: applied, Failed: maps.Clone(r.failed), Loaded: time.Now()})
}

// callAppliers calls the appliers of these settings, and those that failed before.
func (r *Reloader) callAppliers(ctx context.Context, settings []string) {
	for _, a := range r.opts.Appliers {
		changed := slices.ContainsFunc(a.Settings, func(s string) bool { return slices.Contains(settings, s) })
		_, failed := r.failed[a.Name]
		if !changed && !failed {
			continue
		}
		delete(r.failed, a.Name)
		if err := a.Apply(ctx, r.running); err != nil {
			r.failed[a.Name] = err.Error()
			log.G(ctx).WithError(err).WithField("name", a.Name).WithField("retry", interval).Error("failed to apply configuration changes")
		}
	}
}

// publish sets the state and adds the end of the confirmation period.
func (r *Reloader) publish(s State) {
	s.RevertAt = nil
	if p, found, err := r.file.pending(); err == nil && found {
		s.RevertAt = &p.Until
	}
	if r.opts.Invalid != nil {
		r.opts.Invalid(s.Problem)
	}
	r.state.Store(&s)
	r.reloaded.Send()
}
