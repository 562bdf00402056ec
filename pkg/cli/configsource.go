package cli

import (
	"cmp"
	"context"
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
		return buildConfig(opts)
	}
	return reload.Source{File: file, Load: load}, logReverted
}
