package server

import (
	"context"
	"errors"

	"github.com/kelp-project/kelp/pkg/admin/preflight"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/config/reload"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/host/datadir"
	"github.com/kelp-project/kelp/pkg/node"
)

// inspection is how check inspects the machine.
type inspection struct {
	host func(config.Config) (preflight.Report, error)
	node func(context.Context, config.Config) (*node.Node, error)
}

// check returns an error if a server cannot start with a configuration. Starts, reloads, upgrades and
// kelp config use it, so that they accept the same configurations. It returns the node, which is nil
// if the agent is disabled.
func check(ctx context.Context, cfg config.Config, origins config.Origins, inspect inspection) (*node.Node, preflight.Report, error) {
	if err := errors.Join(checkRemoved(cfg), checkDrill(cfg), datastore.Check(cfg)); err != nil {
		return nil, preflight.Report{}, err
	}
	report, err := inspect.host(cfg)
	if err != nil {
		return nil, report, err
	}
	var n *node.Node
	if !cfg.Components.DisableAgent {
		if n, err = inspect.node(ctx, cfg); err != nil && !datadir.Established(cfg.Paths()) {
			return nil, report, err
		}
	}
	return n, report, reload.Locate(checkStart(ctx, cfg, n), cfg, origins)
}

// checkNow checks the configuration of a start, before anything changes.
func checkNow(ctx context.Context, cfg config.Config, source reload.Source) (*node.Node, preflight.Report, error) {
	if err := source.CheckFixed(cfg); err != nil {
		return nil, preflight.Report{}, err
	}
	return check(ctx, cfg, source.Origins, inspection{
		host: func(cfg config.Config) (preflight.Report, error) {
			return preflight.RunAfter(cfg, source.Last, preflight.Server)
		},
		node: node.New,
	})
}

// Check returns an error if the next start of this server would reject a configuration. Last is the
// configuration with which it runs or ran last: problems of the machine that it has, too, do not
// count.
func Check(ctx context.Context, cfg, last config.Config, origins config.Origins) error {
	_, _, err := check(ctx, cfg, origins, inspection{
		host: func(cfg config.Config) (preflight.Report, error) {
			return preflight.Report{}, preflight.NewErrors(cfg, last, preflight.Server)
		},
		node: node.NewDryRun,
	})
	return err
}

// CheckArguments returns an error if a component would reject its arguments or drop-ins on a server
// that is not installed yet.
func CheckArguments(ctx context.Context, cfg config.Config, origins config.Origins) error {
	var n *node.Node
	if !cfg.Components.DisableAgent {
		n, _ = node.NewDryRun(ctx, cfg) // kelp check reports what this machine lacks
	}
	return reload.Locate(checkArguments(cfg, n), cfg, origins)
}
