package fallback

import (
	"context"
	"path/filepath"
	"sync"
	"sync/atomic"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/config/inputs"
	"github.com/kelp-project/kelp/pkg/config/reload"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/wakeup"
	"github.com/kelp-project/kelp/pkg/supervisor"
)

// Options are the options of New.
type Options struct {
	Config config.Config // as the user has set it
	Paths  config.Paths
	Source reload.Source // of Config
	// OnTrial is set while kelp upgrade tries this version. It must work with the user's inputs.
	OnTrial bool
	// Checks returns the checks of all inputs of this role.
	Checks func(context.Context, config.Config) []inputs.Check
}

// Process is what the Keeper needs from the process that runs the components.
type Process struct {
	Restart  func()      // stops the components and restarts the process
	Stopping func() bool // whether the components have been told to stop
	Snapshot func() supervisor.Snapshot
	Settings *reload.Reloader
}

// Keeper keeps the last working inputs during one run of kelp. Call Choose, then Observe, and Close when
// the components have stopped.
type Keeper struct {
	opts    Options
	process Process
	parts   []*part
	onTrial atomic.Bool
	changed wakeup.Signal // the report about a fallback has changed
	// recordedGates are the feature gates of the process if they are not the user's. Only Choose sets them.
	recordedGates *inputs.Gates

	mu     sync.Mutex // guards stored and the fields of each part
	stored stored
	saved  bool // whether the file contains stored
}

// part is a component and the state of its start.
type part struct {
	inputs.Component
	leaderOnly bool
	fallback   *replacement // nil if it uses the user's inputs; set only by Choose
	// unrestorable is set if Choose could not copy or use its working inputs. Another restart would not help.
	unrestorable bool

	readyNow   wakeup.Signal          // its probe has succeeded
	probeError atomic.Pointer[string] // of the last probe that has failed

	starting bool       // Run was called, and the start has no result yet
	wasReady bool       // during this start
	read     inputs.Set // what it has read in this start
	revision string     // of those inputs if a failure leads to the fallback, else ""
	failures int        // errors since it last worked
}

// replacement says why a component uses its working inputs.
type replacement struct {
	rejected    inputs.Set // the user's inputs
	differences []string
	failure     string // of the user's inputs
	byCheck     bool   // the check has found the failure, so there is no attempt
	ownFailure  string // of the working inputs, or ""
}

// New returns a Keeper. It reads nothing.
func New(opts Options) *Keeper {
	k := &Keeper{opts: opts, changed: wakeup.New(), saved: true}
	k.onTrial.Store(opts.OnTrial)
	for _, c := range inputs.Components() {
		if c.Runs(opts.Config) {
			k.parts = append(k.parts, &part{Component: c, readyNow: wakeup.New()})
		}
	}
	return k
}

// EndTrial allows the fallback for components that start later, such as those of a new leader.
func (k *Keeper) EndTrial() { k.onTrial.Store(false) }

// enabled reports whether a component may fall back. A machine without a last valid configuration has
// never been ready, or has got another cluster or another role.
func (k *Keeper) enabled() bool {
	return !k.opts.Config.DisableFallback && !k.onTrial.Load() && k.opts.Source.Last != nil
}

// load reads the file. Without it, kelp starts as if no component had ever worked.
func (k *Keeper) load(ctx context.Context) {
	if _, err := atomicfile.ReadJSON(k.opts.Paths.WorkingInputs, &k.stored); err != nil {
		log.G(ctx).WithError(err).Warn("failed to read last working inputs, recording them again")
		k.stored = stored{}
	}
	if k.stored.Working == nil {
		k.stored.Working = map[string]inputs.Set{}
	}
	if k.stored.Attempts == nil {
		k.stored.Attempts = map[string]attempt{}
	}
}

// setAttempt changes the attempt of a component in memory. The caller holds mu.
func (k *Keeper) setAttempt(name string, a attempt) {
	if a.Unfinished == 0 && a.Failure == "" {
		a = attempt{}
	}
	if k.stored.Attempts[name] == a {
		return
	}
	k.saved = false
	k.stored.Attempts[name] = a
	if a == (attempt{}) {
		delete(k.stored.Attempts, name)
	}
}

// setWorking changes the working inputs of a component in memory. The caller holds mu.
func (k *Keeper) setWorking(name string, set inputs.Set) {
	if !k.stored.Working[name].Equal(set) {
		k.saved = false
		k.stored.Working[name] = set
	}
}

// save writes the changes, and reports whether the file contains them. The caller holds mu.
func (k *Keeper) save(ctx context.Context) bool {
	if k.saved {
		return true
	}
	file := k.opts.Paths.WorkingInputs
	err := atomicfile.MkdirAll(filepath.Dir(file), 0o700)
	if err == nil {
		err = atomicfile.WriteJSON(file, k.stored)
	}
	if err != nil {
		log.G(ctx).WithError(err).Error("failed to store last working inputs")
	}
	k.saved = err == nil
	return k.saved
}
