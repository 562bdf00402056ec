package scheduler

import (
	"context"
	"fmt"
	"sync"

	"k8s.io/client-go/tools/cache"
	"k8s.io/component-base/configz"
	"k8s.io/kubernetes/cmd/kube-scheduler/app"
	"k8s.io/kubernetes/cmd/kube-scheduler/app/options"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/controlplane/internal/flags"
	"github.com/kelp-project/kelp/pkg/internal/arguments"
	"github.com/kelp-project/kelp/pkg/pki"
)

// configzName is the name that upstream registers in configz.
const configzName = "componentconfig"

// Scheduler is kube-scheduler in this process.
type Scheduler struct {
	cfg    config.Config
	paths  config.Paths
	health flags.Health
	merged func() (*arguments.Set, error) // cached, because Ready is called often
}

// Inputs are the dependencies of the scheduler.
type Inputs struct{ Paths config.Paths }

// New returns the scheduler. It does not start before Run.
func New(cfg config.Config, in Inputs) *Scheduler {
	s := &Scheduler{cfg: cfg, paths: in.Paths}
	s.merged = sync.OnceValues(func() (*arguments.Set, error) {
		opts, set, err := s.options()
		if err == nil && opts.ConfigFile != "" {
			_, err = readFile(opts.ConfigFile, set)
		}
		return set, err
	})
	return s
}

// Merged returns all arguments, including the user's. It also validates the configuration file that
// they refer to.
func (s *Scheduler) Merged() (*arguments.Set, error) { return s.merged() }

// Check returns an error if the scheduler would reject its arguments when it starts.
func (s *Scheduler) Check() error {
	if _, err := s.Merged(); err != nil {
		return err
	}
	opts, set, err := s.options()
	if err != nil {
		return err
	}
	problems := append(flags.CheckValues(set), opts.SecureServing.Validate()...)
	problems = append(problems, opts.Authentication.Validate()...)
	problems = append(problems, opts.Authorization.Validate()...)
	return set.Explain(append(problems, opts.Metrics.Validate()...)...)
}

func (s *Scheduler) options() (*options.Options, *arguments.Set, error) {
	opts := options.NewOptions()
	set := Args(s.cfg, s.paths)
	all := flags.Of("kube-scheduler", *opts.Flags)
	return opts, set, all.Parse(set, s.cfg.Args.Scheduler)
}

// Run schedules pods until ctx ends. It can be called again after it has returned.
func (s *Scheduler) Run(ctx context.Context) error {
	opts, set, err := s.options()
	if err != nil {
		return err
	}
	if err := flags.Verbosity(set); err != nil {
		return err
	}
	if opts.ConfigFile != "" {
		file, err := completeFile(opts.ConfigFile, s.paths, set)
		if err != nil {
			return err
		}
		opts.ConfigFile = file
	}
	opts.InformerName, err = cache.NewInformerName("kube-scheduler")
	if err != nil {
		return fmt.Errorf("register informers of kube-scheduler: %w", err)
	}
	defer opts.InformerName.Release()
	ctx, cancel := context.WithCancel(ctx)
	defer func() {
		cancel()
		flags.CloseListener(opts.SecureServing)
	}()
	completed, scheduler, err := app.Setup(ctx, opts)
	if err != nil {
		return fmt.Errorf("set up kube-scheduler: %w", err)
	}
	defer configz.Delete(configzName)
	// Upstream also returns an error when ctx ends.
	if err := app.Run(ctx, completed, scheduler); err != nil && ctx.Err() == nil {
		return fmt.Errorf("run kube-scheduler: %w", err)
	}
	return nil
}

// Ready returns an error until /readyz succeeds, which requires that all caches have synced.
func (s *Scheduler) Ready(ctx context.Context) error {
	set, err := s.Merged()
	if err != nil {
		return err
	}
	_, err = s.health.Check(ctx, set, "/readyz", pki.FilesOf(s.paths, pki.SchedulerServing).CA)
	return err
}
