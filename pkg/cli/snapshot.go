package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/containerd/log"
	"github.com/urfave/cli/v2"

	"github.com/kelp-project/kelp/pkg/backup/deletions"
	"github.com/kelp-project/kelp/pkg/backup/restore"
	"github.com/kelp-project/kelp/pkg/backup/save"
	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/datadir"
	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/process"
	"github.com/kelp-project/kelp/pkg/process/localapi"
)

func snapshotCommand() *cli.Command {
	return &cli.Command{
		Name:    "snapshot",
		Aliases: []string{"etcd-snapshot"},
		Usage:   "Set up backups, and save, list, verify and restore snapshots",
		Subcommands: []*cli.Command{
			snapshotSetupCommand(),
			{
				Name: "save", Usage: "Save and verify a snapshot",
				Description: `The snapshot includes the data of all volumes, unless snapshots.volumes is false, and is kept until
you delete it. With a bucket, the command uploads it with the imported images, and fails if it
cannot. Without a bucket or directory, a second server saves it, too. kelp also saves scheduled
snapshots: see the settings below "snapshots" in the configuration.

Examples:
  # Save a snapshot before a change
  kelp snapshot save --name before-change

  # Save only the datastore
  kelp snapshot save --volumes=false`,
				Flags: withConfigFlags(
					&cli.StringFlag{Name: "name", Usage: "Prefix of the snapshot's name", DefaultText: "on-demand"},
					&cli.BoolFlag{Name: "volumes", Usage: "Add the data of all local-path volumes", DefaultText: "snapshots.volumes"},
					&cli.BoolFlag{Name: "no-wait", Usage: "Leave the upload to the running server", DisableDefaultText: true},
					outputFlag("table", "json")),
				Action: loading(loadForSnapshots, saveSnapshot),
			},
			{
				Name: "list", Aliases: []string{"ls"}, Usage: "List the snapshots on this server",
				Description: `Examples:
  # List the snapshots on this server
  kelp snapshot list

  # List the snapshots in the S3 bucket
  kelp snapshot list --s3

  # List the snapshots that keep the deleted objects of namespaces
  kelp snapshot list --deleted`,
				Flags: withConfigFlags(
					&cli.BoolFlag{Name: "s3", Usage: "List the snapshots in the S3 bucket", DisableDefaultText: true},
					&cli.BoolFlag{Name: "deleted", Usage: "List the snapshots of namespaces from before deletions, on all servers", DisableDefaultText: true},
					listFlag()),
				Action: loading(loadForSnapshots, listSnapshots),
			},
			{
				Name: "delete", Aliases: []string{"rm"}, Usage: "Delete snapshots from this server", ArgsUsage: "NAME...",
				Description: `The copy that a second server has saved of such a snapshot is deleted, too. A snapshot of deleted
objects is deleted on all servers.

Examples:
  # Delete a snapshot
  kelp snapshot delete before-change-server-1-20270102t030405z.snapshot.zst`,
				Flags: withConfigFlags(), Action: loading(loadForSnapshots, deleteSnapshots),
			},
			{
				Name: "prune", Usage: "Delete scheduled snapshots that exceed the retention settings",
				Description: `A running server does this automatically. Snapshots saved on demand and pinned ones are kept.

Examples:
  # Keep only the three newest scheduled snapshots
  kelp snapshot prune --snapshot-retention 3`,
				Flags: withConfigFlags(), Action: loading(loadForSnapshots, pruneSnapshots),
			},
			{
				Name: "upload", Usage: "Upload snapshots to the S3 bucket", ArgsUsage: "NAME...",
				Description: `A running server does this automatically if s3.bucket is set.

Examples:
  # Upload a snapshot
  kelp snapshot upload before-change-server-1-20270102t030405z.snapshot.zst`,
				Flags: withConfigFlags(), Action: loading(loadForSnapshots, uploadSnapshots),
			},
			{
				Name: "download", Usage: "Download snapshots from the S3 bucket to this server", ArgsUsage: "NAME...",
				Description: `A downloaded snapshot is kept until you delete it.

Examples:
  # Download a snapshot
  kelp snapshot download before-change-server-1-20270102t030405z.snapshot.zst`,
				Flags: withConfigFlags(), Action: loading(loadForSnapshots, downloadSnapshots),
			},
			{
				Name: "verify", Usage: "Restore snapshots to a temporary directory and check them", ArgsUsage: "[NAME|FILE...]",
				Description: `Without a name, verifies all snapshots. Does not affect the running cluster. Needs as much free
space in the data directory as the datastore uses. While kelp runs, also checks the backups of
volumes, and reads a sample of their data. Downloads the copies in the bucket and their imported
images, to check them, too.

Examples:
  # Verify all snapshots
  kelp snapshot verify`,
				Flags:  withConfigFlags(&cli.BoolFlag{Name: "all-data", Usage: "Read all data of the volumes, not a sample", DisableDefaultText: true}),
				Action: loading(loadForSnapshots, verifySnapshots),
			},
			snapshotShowCommand(),
			restoreCommand(),
		},
	}
}

// snapshotDir returns the directory in which this server saves snapshots now.
func snapshotDir(cfg config.Config) store.Dir { return store.OwnerOf(cfg).Located().Dir }

func loadForSnapshots(c *cli.Context) (config.Config, error) {
	return checkSnapshotAccess(runningConfig(c))
}

// checkSnapshotAccess returns a loaded configuration, with an error if this user cannot use snapshots.
func checkSnapshotAccess(cfg config.Config, err error) (config.Config, error) {
	if err == nil && os.Geteuid() != 0 {
		err = errNotRoot
	}
	return cfg, cmp.Or(datadir.CheckFormat(cfg.Paths()), err)
}

func saveSnapshot(c *cli.Context, cfg config.Config) error {
	name := store.OnDemand
	if c.IsSet("name") {
		name = c.String("name")
	}
	if !config.ValidSnapshotName(name) {
		return fmt.Errorf("name %q is invalid: use lower-case letters, digits and dashes", name)
	}
	_, err := localapi.Ask(c.Context, cfg.Paths().StatusSocket)
	isStopped := errors.Is(err, localapi.ErrNotRunning)
	if isStopped && cfg.Datastore.Endpoint == "" { // an external etcd responds without kelp
		return hint.Wrap(fmt.Errorf("save snapshot: %w", err), "start it, or find out why it does not start: kelp doctor")
	}
	lowerPriority(c.Context)
	warn := func(reason error) {
		fmt.Fprintf(c.App.ErrWriter, "warning: %v: saving the data of this server, which can lack the newest writes, and no volumes\n", reason)
	}
	from := save.SourceOf(cfg)
	from.ConfigFile = configFile(c)
	saved, err := save.Asked(c.Context, from, save.Request{
		Name: name, Reason: store.OnDemand, WithoutQuorum: warn, Progress: progressTo(c.App.ErrWriter),
		Volumes: wantsVolumes(c, from, isStopped), VolumesBySetting: !c.Bool("volumes"),
	})
	if err != nil {
		return err
	}
	e := saved.Entry
	warnOfSnapshot(c, cfg, e)
	for _, missing := range e.Missing {
		fmt.Fprintf(c.App.ErrWriter, "warning: the snapshot lacks %s\n", missing)
	}
	twinsErr := reportTwins(c, saved)
	e, uploadErr := uploadSaved(c, cfg, e)
	lacking := errors.Join(checkVolumesSaved(e), twinsErr, uploadErr)
	if given(c, "output") == "json" {
		return cmp.Or(printJSON(c.App.Writer, e), lacking)
	}
	return cmp.Or(printEntry(c.App.Writer, e), lacking)
}

// wantsVolumes reports whether a snapshot includes the volumes: by the flag, or else by the cluster's setting.
func wantsVolumes(c *cli.Context, from save.Source, isStopped bool) bool {
	if c.IsSet("volumes") {
		return c.Bool("volumes")
	}
	if c.IsSet("snapshot-volumes") {
		return from.Snapshots.Volumes
	}
	wanted, err := save.VolumesBySetting(c.Context, from)
	if wanted && isStopped {
		wanted, err = false, localapi.ErrNotRunning
	}
	if err != nil {
		fmt.Fprintf(c.App.ErrWriter, "warning: the snapshot leaves out the volumes: %v\n", err)
	}
	return wanted
}

func printEntry(w io.Writer, e store.Entry) error {
	if e.Problem != "" {
		_, err := fmt.Fprintf(w, "%s: %s\n", e.Location, e.Problem)
		return err
	}
	text := fmt.Sprintf("%s: revision %d, %d keys, %s", e.Location, e.Revision, e.Summary.Keys, printable.Size(e.Size))
	if e.Volumes != nil {
		text += ", volumes: " + volumesOf(e)
	}
	_, err := fmt.Fprintln(w, text)
	return err
}

// lowerPriority keeps the command from slowing down the running kelp. It is not an error if the
// system does not permit it.
func lowerPriority(ctx context.Context) {
	if err := process.LowerPriority(); err != nil {
		log.G(ctx).WithError(err).Debug("failed to lower process priority")
	}
}

func listSnapshots(c *cli.Context, cfg config.Config) error {
	switch {
	case c.Bool("s3") && c.Bool("deleted"):
		return errors.New("--deleted cannot be used with --s3: only the servers keep these snapshots")
	case c.Bool("s3"):
		return listCopies(c, cfg)
	case c.Bool("deleted"):
		return listDeletedObjects(c, cfg)
	}
	noteDeletedObjects(c, cfg)
	list, err := store.OwnerOf(cfg).Located().List()
	if err != nil {
		return err
	}
	return snapshotListing(time.Now()).print(c.App.Writer, given(c, "output"), list)
}

func snapshotListing(now time.Time) listing[store.Entry] {
	return listing[store.Entry]{
		columns: []string{"NAME", "AGE", "SIZE", "REVISION", "KEYS", "REASON", "VERIFIED", "LOCATION", "VOLUMES"},
		wide:    []string{"UPLOADED", "MISSING"},
		row: func(e store.Entry) []string {
			verified := "never"
			switch {
			case e.Problem != "":
				verified = "invalid: " + e.Problem
			case !e.Verified.IsZero():
				verified = ageAt(now, e.Verified) + " ago"
			}
			return []string{
				e.Name, ageAt(now, e.Created), printable.Size(e.Size), strconv.FormatInt(e.Revision, 10),
				fmt.Sprint(e.Summary.Keys), e.Reason, verified, e.Location, volumesOf(e), orDash(e.Uploaded), orDash(strings.Join(e.Missing, "; ")),
			}
		},
		name: func(e store.Entry) string { return e.Name },
	}
}

// errNoSnapshot is returned if a command needs the names of snapshots and got none.
var errNoSnapshot = hint.New("name one or more snapshots", "kelp snapshot list shows them")

func deleteSnapshots(c *cli.Context, cfg config.Config) error {
	if !c.Args().Present() {
		return errNoSnapshot
	}
	owner := store.OwnerOf(cfg).Located()
	if err := disk.AcceptsWrites(c.Context, string(owner.Dir)); err != nil {
		return err
	}
	list, err := owner.List()
	if err != nil {
		return err
	}
	for _, name := range c.Args().Slice() {
		var err error
		if deletions.NamespaceOf(name) != "" {
			err = deletions.NewClient(cfg).Delete(c.Context, name)
		} else {
			err = owner.DirWith(name).Delete(name)
		}
		if err != nil {
			return err
		}
		fmt.Fprintf(c.App.Writer, "deleted %s\n", name)
		if i := slices.IndexFunc(list, func(e store.Entry) bool { return e.Name == name }); i >= 0 {
			deleteTwins(c, cfg, list[i])
		}
	}
	return nil
}

func pruneSnapshots(c *cli.Context, cfg config.Config) error {
	owner := store.OwnerOf(cfg).Located()
	if err := disk.AcceptsWrites(c.Context, string(owner.Dir)); err != nil {
		return err
	}
	deleted, err := owner.Dir.Prune(owner, time.Now())
	for _, e := range deleted {
		fmt.Fprintf(c.App.Writer, "deleted %s\n", e.Name)
	}
	return err
}

func verifySnapshots(c *cli.Context, cfg config.Config) error {
	names := c.Args().Slice()
	owner := store.OwnerOf(cfg).Located()
	if len(names) == 0 {
		list, err := owner.List()
		if err := cmp.Or(err, store.OwnerOf(cfg).CheckDir()); err != nil {
			return err
		}
		for _, e := range list {
			names = append(names, e.Name)
		}
	}
	// The temporary datastore and its gRPC server log how they start and stop.
	ctx, cancel := process.Setup(config.Log{Level: config.LogError, Format: cfg.Log.Format}, cfg.Debug)
	defer cancel()
	c.Context = ctx
	lowerPriority(c.Context)
	var problems []error
	var valid []store.Entry
	for _, name := range names {
		if err := disk.Responds(ctx, filepath.Dir(owner.Dir.Path(name))); err != nil {
			return err
		}
		e, err := restore.Verify(c.Context, restore.TargetOf(cfg), owner.DirWith(name).Find(name))
		if err != nil {
			problems = append(problems, err)
			continue
		}
		fmt.Fprintf(c.App.Writer, "%s is valid: restored revision %d with %d keys\n", name, e.Revision, e.Summary.Keys)
		valid = append(valid, e)
	}
	return errors.Join(append(problems, verifyCopies(c, cfg, valid), verifySnapshotVolumes(c, cfg, valid))...)
}
