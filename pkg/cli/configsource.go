package cli

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/containerd/log"
	"github.com/urfave/cli/v2"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/config/reload"
)

// configSource returns the source that a running server or agent reloads its configuration from.
// Before that it reverts a change that was not confirmed in time. logReverted logs this, once
// logging is set up.
func configSource(c *cli.Context) (source reload.Source, logReverted func(context.Context)) {
	opts := loadOptions(c)
	file := cmp.Or(opts.File, config.DefaultFile)
	saved, err := reload.RevertExpired(file, time.Now())
	logReverted = func(ctx context.Context) {
		switch {
		case err != nil:
			log.G(ctx).WithError(err).WithField("path", file).Error("failed to read pending configuration change")
		case saved != "":
			log.G(ctx).WithField("path", saved).Warn("reverted configuration that was not confirmed in time, and saved it")
		}
	}
	load := func(instead *config.Text) (config.Config, config.Origins, error) {
		opts := opts
		opts.Replacement = instead
		cfg, origins, err := buildConfig(opts)
		return cfg, origins, locateVariables(err)
	}
	source = reload.Source{File: file, Load: load}
	if isService() {
		source.LoadNext = func() (config.Config, config.Origins, bool, error) {
			return loadForService(opts, config.EnvironmentFile)
		}
	}
	return source, logReverted
}

// loadForService builds a configuration with the variables in the environment file of the service. It
// reports false if the file changes no setting of these sources.
func loadForService(opts config.LoadOptions, file string) (config.Config, config.Origins, bool, error) {
	text, _ := os.ReadFile(file) // it is optional
	opts, differs := opts.WithEnvironmentFile(string(text))
	if !differs {
		return config.Config{}, nil, false, nil
	}
	cfg, origins, err := buildConfig(opts)
	return cfg, origins, true, err
}

// locateVariables adds the environment file of the service to an error about a variable in that file.
func locateVariables(err error) error {
	if err == nil {
		return nil
	}
	text, _ := os.ReadFile(config.EnvironmentFile) // it is optional
	inFile, _ := config.LoadOptions{}.WithEnvironmentFile(string(text))
	for _, pair := range inFile.Env {
		if name, value, _ := strings.Cut(pair, "="); os.Getenv(name) == value && strings.Contains(err.Error(), name) {
			return fmt.Errorf("%s: %w", config.EnvironmentFile, err)
		}
	}
	return err
}
