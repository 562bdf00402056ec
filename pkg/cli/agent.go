package cli

import (
	"context"
	"errors"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/kelp-project/kelp/pkg/agent"
	"github.com/kelp-project/kelp/pkg/cluster/join"
	"github.com/kelp-project/kelp/pkg/cluster/role"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/config/reload"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/host/datadir"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/process"
)

func agentCommand() *cli.Command {
	return &cli.Command{
		Name:  "agent",
		Usage: "Join this machine to a cluster as a worker node",
		Description: `The agent gets the cluster's settings, such as address ranges, from the server. "kelp token create"
on a server creates a join token. A server that has left with "kelp server leave" becomes an agent,
and deletes its keys and its datastore after it has saved a snapshot.

Examples:
  # Join the cluster of the server 10.0.0.1
  kelp agent --server https://10.0.0.1:6443 --token-file /root/token

  # Join with a label
  kelp agent --server https://10.0.0.1:6443 --token-file /root/token --node-label disk=ssd`,
		Flags:  agentFlags(),
		Action: runAgent, OnUsageError: ignoreInService(startAgent),
	}
}

func runAgent(c *cli.Context) error { return startAgent(c, nil) }

// startAgent runs an agent. Usage is an error about the flags of a service, or nil.
func startAgent(c *cli.Context, usage error) (err error) {
	beginExitRecord()
	defer func() { recordExit(err) }()
	if waited, err := awaitAddress(c, usage); waited {
		return err
	}
	entered := enter(c)
	defer func() { entered.Guard.RecordFailure(err) }()
	source, logReverted := configSource(c)
	cfg, origins, err := config.Load(loadOptions(c))
	if err := datadir.CheckFormat(cfg.Paths()); err != nil {
		return err
	}
	err = health.ConfigInvalid.Wrap(errors.Join(usage, err))
	source = rejectFlags(withLast(source, cfg), usage)
	source.Origins = origins
	if err == nil {
		source, err = admit(agent.Identity(cfg), source)
	}
	wasServer := role.Changes(cfg, role.Agent) // its last valid configuration is not that of an agent
	if err == nil && source.Last != nil && !wasServer {
		err = health.ConfigInvalid.Wrap(checkAgentSettings(c, source))
	}
	if err != nil && entered.Guard == nil && !wasServer {
		cfg, source, err = fallBack(source, err)
	}
	if err != nil {
		return err
	}
	ctx, cancel := process.Setup(cfg.Log, cfg.Debug)
	defer cancel()
	entered.Log(ctx)
	logReverted(ctx)
	return guarded(ctx, entered.Guard, func(ctx context.Context) error {
		if err := dropServerRole(ctx, cfg, source); ctx.Err() != nil {
			return process.Cause(ctx)
		} else if err != nil {
			return err
		}
		if wasServer {
			source.Last = nil
		}
		return runValid(ctx, cfg, source, entered.Guard != nil, func(cfg config.Config, source reload.Source) error {
			err := agent.Run(ctx, cfg, source, entered.Guard)
			if join.IsCopy(err) {
				return hint.Wrap(err, join.CopyHint(cfg.Paths()))
			}
			return err
		})
	})
}

// checkAgentSettings returns an error if the configuration contradicts the settings of the cluster, or
// changes what can never change. The agent gets the settings from a server again.
func checkAgentSettings(c *cli.Context, source reload.Source) error {
	completed, origins, err := LoadConfig(c)
	if err != nil {
		return err
	}
	source.Origins = origins
	return source.CheckFixed(completed)
}

// agentFlags returns the flags of the node's own settings and those needed to join. With --profile,
// an agent joins only a cluster that has this profile.
func agentFlags() []cli.Flag {
	accepted := map[string]bool{configFlag: true}
	for _, f := range config.Fields() {
		accepted[f.Flag] = f.Scope == "node" || f.Secret || f.Path == "profile"
	}
	flags := slices.DeleteFunc(ServerFlags(), func(f cli.Flag) bool { return !accepted[f.Names()[0]] })
	return append(flags, k3sFlags()...)
}
