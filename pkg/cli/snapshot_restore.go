package cli

import (
	"errors"
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/process"
	"github.com/kelp-project/kelp/pkg/server"
)

func restoreCommand() *cli.Command {
	return &cli.Command{
		Name: "restore", Usage: "Restore a snapshot while kelp is stopped", ArgsUsage: "NAME|FILE|s3://BUCKET/FOLDER[/NAME]",
		Description: `Replaces the datastore, and keeps a backup and a snapshot of the old one. Start kelp afterwards.
With several servers: stop kelp on all of them, restore on one and start it, then start the others,
which rejoin.

A new machine needs the cluster's server token. It also gets the settings, manifests and chart
archives in the snapshot, and replaces all servers. The URL of a folder means its newest snapshot.

The next start restores volumes that are missing or were on lost machines, if they have a backup.

Examples:
  # Restore a snapshot on this server
  systemctl stop kelp
  kelp snapshot restore before-change-server-1-20270102t030405z.snapshot.zst
  systemctl start kelp

  # Restore a cluster on a new machine
  kelp snapshot restore --token-file /root/token --s3-credentials-file /etc/kelp/s3 s3://backups/clusters/one`,
		Flags: withConfigFlags(
			&cli.BoolFlag{Name: "keep-servers", Usage: "On a new machine, keep the other servers in the cluster, because they still exist", DisableDefaultText: true},
			&cli.BoolFlag{Name: "remove-agents", Usage: "Remove all agents from the cluster, because they are lost, and restore their volumes on this node", DisableDefaultText: true},
			&cli.BoolFlag{Name: "roll-back-volumes", Usage: "Also replace the data of volumes that still exist", DisableDefaultText: true}),
		Action: restoreSnapshot,
	}
}

func restoreSnapshot(c *cli.Context) error {
	cfg, dir, err := snapshotDir(c)
	if err != nil {
		return err
	}
	if c.NArg() != 1 {
		return hinted{errors.New("kelp snapshot restore takes one snapshot"), "kelp snapshot list shows them"}
	}
	opts := backup.RestoreOptions{
		Source: c.Args().First(), ConfigFile: configFile(c), Origins: restoreOrigins(c, cfg),
		KeepServers: c.Bool("keep-servers"), RemoveAgents: c.Bool("remove-agents"), RollBackVolumes: c.Bool("roll-back-volumes"),
	}
	ctx, cancel := process.Setup(cfg.Log, cfg.Debug)
	defer cancel()
	file, err := backup.Fetch(ctx, cfg, opts.Source)
	if err != nil {
		return err
	}
	r, err := server.Restore(ctx, cfg, dir.Path(file), opts)
	if err != nil {
		return err
	}
	fmt.Fprintf(c.App.Writer, "restored %s. Start kelp now.", r.File)
	if len(r.Kept) > 0 {
		fmt.Fprint(c.App.Writer, " Backups of the old data:")
	}
	for _, path := range r.Kept {
		fmt.Fprint(c.App.Writer, "\n  "+path)
	}
	_, err = fmt.Fprint(c.App.Writer, "\n", r.Report)
	return err
}

// restoreOrigins returns the origins of the configuration that runningConfig has returned.
func restoreOrigins(c *cli.Context, cfg config.Config) config.Origins {
	_, origins, err := buildConfig(loadOptions(c))
	if err != nil {
		_, origins, _ = lastConfig(cfg) // runningConfig has read it
	}
	return origins
}
