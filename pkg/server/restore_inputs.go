package server

import (
	"context"
	"errors"
	"io"
	"os"

	"github.com/containerd/log"
	"github.com/sirupsen/logrus"

	"github.com/kelp-project/kelp/pkg/backup/restore"
	"github.com/kelp-project/kelp/pkg/cluster/join/bundle"
	"github.com/kelp-project/kelp/pkg/cluster/settings"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/config/inputs"
	"github.com/kelp-project/kelp/pkg/config/reload"
	"github.com/kelp-project/kelp/pkg/daemon/fallback"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/host/membership"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// startInputs implements restore.Inputs for one restore.
type startInputs struct {
	ctx  context.Context
	cfg  config.Config // of the command or the start that restores
	opts restore.Options
}

// withInputs returns the options of a restore that checks the inputs of the next start.
func withInputs(ctx context.Context, cfg config.Config, opts restore.Options) restore.Options {
	// A trial of the fallback would log that a component starts.
	quiet := log.WithLogger(ctx, logrus.NewEntry(&logrus.Logger{Out: io.Discard}))
	opts.Inputs = startInputs{ctx: quiet, cfg: cfg, opts: opts}
	return opts
}

// Check skips the token, which the restore has used already.
func (s startInputs) Check(cfg config.Config) []inputs.Mistake {
	cfg.Token, cfg.TokenFile = "", ""
	return inputs.Mistakes(InputChecks(s.ctx, cfg))
}

// mistakes includes the token if this machine has the keys to compare it with.
func (s startInputs) mistakes(cfg config.Config) []inputs.Mistake {
	if hasKeys, _ := bundle.Installed(cfg.Paths()); !hasKeys { // the restore reports the error
		return s.Check(cfg)
	}
	return inputs.Mistakes(InputChecks(s.ctx, cfg))
}

// CheckOwn adds the places of the settings to the mistakes.
func (s startInputs) CheckOwn() []inputs.Mistake {
	cfg, origins, err := s.next()
	if err != nil {
		return []inputs.Mistake{{Code: health.StartInputInvalid, Err: err}}
	}
	mistakes := s.mistakes(cfg)
	for i, m := range mistakes {
		mistakes[i].Err = reload.Locate(m.Err, cfg, origins)
	}
	return mistakes
}

// CheckFallback makes the choices of a start: first with the current configuration, and then with the last valid one.
func (s startInputs) CheckFallback() error {
	last, lastOrigins, err := s.load(config.LoadOptions{File: s.cfg.Paths().LastConfig})
	if err != nil {
		return err
	}
	try := func(cfg config.Config, origins config.Origins) error {
		source := reload.Source{Origins: origins, Last: &last, LastOrigins: lastOrigins}
		chosen, _ := fallback.New(fallback.Options{Config: cfg, Paths: cfg.Paths(), Source: source, Checks: InputChecks}).Choose(s.ctx)
		var fatal []error
		for _, m := range s.mistakes(chosen) {
			if m.Code == health.StartInputInvalid {
				fatal = append(fatal, reload.Locate(m.Err, cfg, origins))
			}
		}
		return errors.Join(fatal...)
	}
	cfg, origins, err := s.next()
	if err != nil {
		return try(last, lastOrigins)
	}
	err = try(cfg, origins)
	if err == nil || try(last, lastOrigins) == nil {
		return nil
	}
	return err
}

// next returns the configuration of the next start. A command does not have the variables of the service,
// and has the last valid configuration if the file is invalid.
func (s startInputs) next() (config.Config, config.Origins, error) {
	if !s.opts.Attended {
		return s.cfg, s.opts.Origins, nil
	}
	variables, _ := os.ReadFile(config.EnvironmentFile) // it is optional
	service, _ := config.LoadOptions{File: s.opts.ConfigFile}.WithEnvironmentFile(string(variables))
	cfg, origins, err := s.load(service)
	if err != nil && !atomicfile.Exists(s.cfg.Paths().LastConfig) { // the file is valid with the flags of the command
		cfg = s.cfg
		cfg.Token, cfg.TokenFile = "", ""
		return cfg, s.opts.Origins, nil
	}
	return cfg, origins, err
}

// load returns a complete configuration for the data directory of the restore.
func (s startInputs) load(opts config.LoadOptions) (config.Config, config.Origins, error) {
	opts.Flags = map[string][]string{"data-dir": {s.cfg.DataDir}}
	loaded, origins, err := config.Load(opts)
	if err != nil {
		return loaded, origins, err
	}
	known, _, err := membership.Read(loaded.Paths())
	if err != nil {
		return loaded, origins, err
	}
	cfg, err := settings.Complete(loaded, known.Settings, origins)
	return cfg, origins.WithComputed(loaded, cfg), err
}
