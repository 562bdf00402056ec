package cli

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/backup/drill"
	"github.com/kelp-project/kelp/pkg/backup/restore"
	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/backup/versions"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/process"
	"github.com/kelp-project/kelp/pkg/server"
	"github.com/kelp-project/kelp/pkg/upgrade/formats"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/replicas"
)

func restoreCommand() *cli.Command {
	return &cli.Command{
		Name: "restore", Usage: "Restore the cluster or one namespace from a snapshot", ArgsUsage: "[NAME|FILE|s3://BUCKET/FOLDER[/NAME]]",
		Description: `With --namespace, creates the missing objects and volumes of that namespace in the running cluster.
Without a name, it takes the last snapshot before a loss. Volumes get their newest copy. Objects
that exist are kept, and listed as conflicts if they differ. It is safe to repeat, and exits with
status 1 if an object or a volume failed.

Otherwise kelp must be stopped. The restore replaces the datastore, and keeps a backup and a
snapshot of the old one. Start kelp afterwards.
With several servers: stop kelp on all of them, restore on one and start it, then start the others,
which rejoin.

A new machine needs the cluster's server token. It also gets the settings, manifests and chart
archives in the snapshot, and replaces all servers. The URL of a folder, or the path of a directory,
means its newest snapshot. The restore stops if a server of the cluster still responds.

With --drill, a spare machine gets a copy that cannot touch the running cluster.

The next start gives each volume that is missing or was on a lost machine its newest copy.
If older images would start on data that newer images have written, the restore stops, or asks on a
terminal. Tokens, machines and certificates that were revoked after the snapshot stay invalid.

Examples:
  # Get a deleted namespace back, with the newest data of its volumes
  kelp snapshot restore --namespace shop

  # Restore a snapshot on this server
  systemctl stop kelp
  kelp snapshot restore before-change-server-1-20270102t030405z.snapshot.zst
  systemctl start kelp

  # Restore a cluster on a new machine
  kelp snapshot restore --token-file /root/token --s3-credentials-file /etc/kelp/s3 s3://backups/clusters/one

  # Try the recovery on a spare machine while the cluster runs
  kelp snapshot restore --drill --token-file /root/token /root/cluster.snapshot.zst`,
		Flags: withConfigFlags(
			&cli.StringFlag{Name: "namespace", Aliases: []string{"n"}, Usage: "Restore only this `NAMESPACE`, while kelp runs"},
			&cli.BoolFlag{Name: "dry-run", Usage: "With --namespace, only list what the restore would do", DisableDefaultText: true},
			&cli.BoolFlag{Name: "allow-empty-volumes", Usage: "With --namespace, give empty volumes to claims whose data is gone", DisableDefaultText: true},
			preferFlag(copies.PreferBackup, "newest"),
			&cli.BoolFlag{Name: "keep-servers", Usage: "On a new machine, keep the other servers in the cluster, because they still exist", DisableDefaultText: true},
			&cli.BoolFlag{Name: "remove-agents", Usage: "Remove all agents from the cluster, because they are lost, and restore their volumes on this node", DisableDefaultText: true},
			&cli.BoolFlag{Name: "roll-back-volumes", Usage: "Also replace the data of volumes that still exist", DisableDefaultText: true},
			&cli.BoolFlag{Name: "keep-newer-data", Usage: "Start older images even on data that newer images have written", DisableDefaultText: true},
			&cli.BoolFlag{Name: "drill", Usage: "Restore an isolated copy on a spare machine, with all pods and volumes", DisableDefaultText: true},
			&cli.StringSliceFlag{Name: "drill-allow", Usage: "Let the pods of the drill reach this `CIDR` or address; can be repeated"},
			&cli.BoolFlag{Name: "take-over", Usage: "On a new machine, replace the cluster even if one of its servers still responds", DisableDefaultText: true},
			replicasFlag(), yesFlag()),
		Before: resolveTokenFile,
		Action: restoreSnapshot,
	}
}

// resolveTokenFile makes the path in --token-file absolute. The setting must be, because a service has
// another working directory, but a restore does not store it.
func resolveTokenFile(c *cli.Context) error {
	file := given(c, "token-file")
	if file == "" {
		return nil
	}
	file, err := filepath.Abs(file)
	if err != nil {
		return fmt.Errorf("--token-file: %w", err)
	}
	return c.Set("token-file", file)
}

func restoreSnapshot(c *cli.Context) error {
	if err := checkRestoreScope(c); err != nil {
		return err
	}
	cfg, err := checkSnapshotAccess(validConfig(c))
	if err != nil {
		return err
	}
	if c.IsSet("namespace") && c.NArg() <= 1 {
		return loading(loadOnServer, restoreNamespace)(c)
	}
	if c.NArg() != 1 {
		return hint.New("kelp snapshot restore takes one snapshot, or --namespace", "kelp snapshot list shows the snapshots")
	}
	opts, err := restoreOptions(c)
	if err != nil {
		return err
	}
	opts.Origins = restoreOrigins(c, cfg)
	if opts.Drill {
		if err := restore.CheckDrillMachine(restore.TargetOf(cfg)); err != nil { // before a question or a download
			return err
		}
	}
	consequence := replacedBy(opts, datastore.HasData(cfg))
	switch {
	case consequence == "":
	case formats.CheckMigrated(cfg.Paths()) != nil: // the checks of the snapshot come after a migration
		if err := confirm(c, consequence); err != nil {
			return err
		}
	default:
		opts.Confirm = func() error { return confirm(c, consequence) }
	}
	if asks(c) {
		opts.Choose = func(refusal *versions.Error) (bool, error) { return chooseData(c, refusal) }
		opts.ConfirmReplicas = func(conflict replicas.Error) error { return confirm(c, conflict.Warning()) }
	}
	fetchTo := store.OwnerOf(cfg).Located()
	dir := fetchTo.DirWith(opts.Source)
	if opts.Drill { // it only reads the configured directory, which the original may share
		fetchTo.Dir = snapshotDir(drill.Restrict(cfg))
		if atomicfile.Exists(fetchTo.Dir.Path(opts.Source)) {
			dir = fetchTo.Dir
		}
	}
	ctx, cancel := process.Setup(cfg.Log, cfg.Debug)
	defer cancel()
	c.Context = ctx // a signal ends the question
	file, err := store.Fetch(ctx, fetchTo, backup.KeyringOf(cfg), opts.Source)
	if err != nil {
		return err
	}
	file, err = dir.Resolve(file)
	if err != nil {
		return err
	}
	r, err := server.Restore(ctx, cfg, file, opts)
	if errors.Is(err, fs.ErrNotExist) && !atomicfile.Exists(file) {
		return hint.Wrap(err, "kelp snapshot list shows the full names of the snapshots")
	}
	if err != nil {
		return err
	}
	return printRestoredCluster(c.App.Writer, r)
}

// restoreOptions returns the choices in the flags and the argument.
func restoreOptions(c *cli.Context) (restore.Options, error) {
	opts := restore.Options{
		Source: c.Args().First(), ConfigFile: configFile(c), Attended: true, Drill: c.Bool("drill"), TakeOver: c.Bool("take-over"),
		KeepServers: c.Bool("keep-servers"), RemoveAgents: c.Bool("remove-agents"), RollBackVolumes: c.Bool("roll-back-volumes"),
		KeepNewerData: c.Bool("keep-newer-data"), ReplaceReplicas: c.Bool(replicas.Flag),
	}
	var err error
	if opts.Prefer, err = preference(c, copies.PreferBackup); err != nil {
		return opts, err
	}
	for _, list := range c.StringSlice("drill-allow") {
		for text := range strings.SplitSeq(list, ",") {
			var network config.AddressRange
			if err := network.UnmarshalText([]byte(text)); err != nil {
				return opts, fmt.Errorf("--drill-allow: %w", err)
			}
			opts.DrillAllow = append(opts.DrillAllow, network.Prefix)
		}
	}
	switch {
	case opts.Prefer == copies.PreferNewest && (opts.RollBackVolumes || opts.Drill):
		return opts, errors.New("--prefer newest cannot be used with --roll-back-volumes or --drill, which take backups")
	case !opts.Drill && len(opts.DrillAllow) > 0:
		return opts, errors.New("--drill-allow requires --drill")
	case opts.Drill && opts.KeepServers:
		return opts, errors.New("--drill cannot be used with --keep-servers: a drill has no contact with the original's servers")
	case opts.Drill && opts.TakeOver:
		return opts, errors.New("--drill cannot be used with --take-over: a drill never replaces the original")
	}
	return opts, nil
}

// replacedBy returns what a restore replaces, or "" if there is nothing. HasData is whether this machine
// has a datastore.
func replacedBy(opts restore.Options, hasData bool) string {
	if opts.Drill {
		if !hasData {
			return ""
		}
		return "This replaces the datastore and the volumes of the drill on this machine with " + opts.Source + "."
	}
	var parts []string
	if hasData {
		parts = append(parts, "This replaces the datastore with "+opts.Source+": all later changes of objects are undone, and a backup of the old datastore stays on this server.")
	}
	if opts.TakeOver {
		parts = append(parts, "This machine takes over the addresses and the agents of the cluster, even if that still runs.")
	}
	if opts.RollBackVolumes {
		parts = append(parts, "The next start replaces the data of all local-path volumes with their backups, on all nodes. Their current data goes to the trash.")
	}
	return strings.Join(parts, " ")
}

// restoreOrigins returns the origins of the configuration that validConfig has returned.
func restoreOrigins(c *cli.Context, cfg config.Config) config.Origins {
	_, origins, err := buildConfig(loadOptions(c))
	if err != nil {
		_, origins, _ = lastConfig(cfg) // validConfig has read it
	}
	return origins
}
