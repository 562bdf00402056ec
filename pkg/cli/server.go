package cli

import (
	"cmp"
	"context"
	"errors"

	"github.com/urfave/cli/v2"

	"github.com/kelp-project/kelp/pkg/cluster/role"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/config/reload"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/host/datadir"
	"github.com/kelp-project/kelp/pkg/process"
	"github.com/kelp-project/kelp/pkg/server"
)

const (
	restoreFlag  = "restore"
	resetFlag    = "cluster-reset"
	keepNodeFlag = "keep-node"
)

func serverCommand() *cli.Command {
	return &cli.Command{
		Name:  "server",
		Usage: "Run a server: the control plane and a node",
		Description: `The first server creates a cluster. With --server and a server token it joins an existing one.
With a server token, an agent becomes a server and keeps its name, pods and volumes.

Examples:
  # Create a cluster on this machine
  kelp server

  # Join a cluster as another server
  kelp server --server https://10.0.0.1:6443 --token-file /root/token

  # Recover a cluster that has lost etcd quorum
  kelp server --cluster-reset`,
		Flags: append(append(ServerFlags(), k3sFlags()...), &cli.StringFlag{
			Name: restoreFlag, EnvVars: []string{"KELP_RESTORE"},
			Usage: "Restore the snapshot `FILE` at the first start; later starts ignore this",
		}, &cli.BoolFlag{
			Name: resetFlag, EnvVars: []string{"KELP_CLUSTER_RESET"}, DisableDefaultText: true,
			Usage: "Make this server the only etcd member after the loss of quorum; the other servers rejoin. Use it on the server with the newest data",
		}),
		Subcommands: []*cli.Command{{
			Name:  "leave",
			Usage: "Remove this server from its cluster",
			Description: `Removes the server's etcd member and Node, and stops the service. Refuses to if etcd would lose
quorum. Drain the node first. Local volumes and manifests stay on this machine, and are listed.

Examples:
  # Drain this server and remove it from the cluster
  kelp kubectl drain server-3 --ignore-daemonsets
  kelp server leave

  # Leave in order to come back as an agent, with the same pods
  kelp server leave --keep-node`,
			Flags: withConfigFlags(&cli.BoolFlag{
				Name: keepNodeFlag, DisableDefaultText: true, Usage: "Keep the Node and its pods, so that the machine can go on as an agent",
			}),
			Action: loading(runningConfig, leave),
		}},
		Action: serve, OnUsageError: ignoreInService(startServer),
	}
}

func serve(c *cli.Context) error { return startServer(c, nil) }

// startServer runs a server. Usage is an error about the flags of a service, or nil.
func startServer(c *cli.Context, usage error) (err error) {
	beginExitRecord()
	defer func() { recordExit(err) }()
	if waited, err := awaitAddress(c, usage); waited {
		return err
	}
	entered := enter(c)
	defer func() { entered.Guard.RecordFailure(err) }()
	source, logReverted := configSource(c)
	loaded, origins, err := config.Load(loadOptions(c))
	if err := datadir.CheckFormat(loaded.Paths()); err != nil {
		return err
	}
	err = health.ConfigInvalid.Wrap(errors.Join(usage, err))
	source = rejectFlags(withLast(source, loaded), usage)
	recovery := server.Recovery{Restore: c.String(restoreFlag), Reset: c.Bool(resetFlag)}
	if recovery.Restores(loaded) && !server.KeepsCluster(loaded) {
		source.Last = nil // the snapshot can be that of a cluster with other settings
	}
	wasAgent := recovery.Restore == "" && role.Changes(loaded, role.Server)
	if wasAgent { // its last valid configuration is not that of a server
		if err = cmp.Or(err, admitAgentAsServer(loaded, origins, source, recovery)); err != nil {
			return err
		}
	} else if err == nil {
		source, err = admit(server.Identity(loaded, recovery), source)
	}
	joining := wasAgent || err == nil && loaded.Server != "" && !datastore.HasCluster(loaded) && recovery == server.Recovery{}
	if err == nil && !joining { // validate before anything is set up
		loaded, source.Origins, err = LoadConfig(c)
		err = health.ConfigInvalid.Wrap(err)
	}
	if err != nil && entered.Guard == nil {
		loaded, source, err = fallBack(source, err)
	}
	if err != nil {
		return err
	}
	ctx, cancel := process.Setup(loaded.Log, loaded.Debug)
	defer cancel()
	entered.Log(ctx)
	logReverted(ctx)
	return guarded(ctx, entered.Guard, func(ctx context.Context) error {
		if joining {
			if done, err := server.Join(ctx, loaded, origins); err != nil || !done {
				return err
			}
			if loaded, source.Origins, err = LoadConfig(c); err != nil {
				return err
			}
		}
		return runValid(ctx, loaded, source, entered.Guard != nil, func(cfg config.Config, source reload.Source) error {
			return server.Run(ctx, cfg, source, recovery, entered.Guard)
		})
	})
}
