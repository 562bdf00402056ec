package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"

	"github.com/urfave/cli/v2"

	"github.com/kelp-project/kelp/pkg/backup/setup"
	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/process"
)

func snapshotSetupCommand() *cli.Command {
	return &cli.Command{
		Name: "setup", Usage: "Set up backups, prove them, and print a recovery sheet", ArgsUsage: "[s3://BUCKET/FOLDER|DIRECTORY]",
		Description: `Tries the bucket or directory from each server. If that fails, nothing changes. Then applies the
settings without a restart, saves a snapshot with all volumes, and reads it back. On a terminal,
asks for what is missing. It is safe to repeat, for example with new keys or for a new sheet.
The sheet contains the server token only on a terminal, or in the file of --sheet.
Also takes the other flags of kelp server for snapshots and S3, such as --snapshot-volumes=false.

Examples:
  # Answer questions, and save the recovery sheet
  kelp snapshot setup --sheet recovery.txt

  # Back up to a bucket, without questions
  kelp snapshot setup s3://backups/clusters/one --s3-endpoint s3.example.com --s3-credentials-file keys.csv

  # Back up to a mounted disk
  kelp snapshot setup /mnt/backups`,
		Flags:  setupFlags(),
		Action: loading(loadForSetup, setUpBackups),
	}
}

// setupFlags returns the flags of all settings, and shows those in the help that most buckets need.
func setupFlags() []cli.Flag {
	shown := map[string]string{
		"s3-endpoint":         "Use the object store at `HOST[:PORT]`; with http:// in front, without TLS",
		"s3-region":           "Use this `REGION` of the object store",
		"s3-credentials-file": "Read the keys of the bucket from `FILE`",
		"s3-ca-file":          "Trust the CA in `FILE` for the object store",
	}
	flags := withConfigFlags(yesFlag(),
		&cli.StringFlag{Name: "sheet", Usage: "Write the recovery sheet, with the token, to `FILE`", TakesFile: true})
	for _, flag := range flags {
		f, isString := flag.(*cli.StringFlag)
		if isString && shown[f.Name] != "" {
			*f = cli.StringFlag{Name: f.Name, Usage: shown[f.Name], DefaultText: f.DefaultText}
		}
	}
	return flags
}

// loadForSetup returns the configuration of the service. The flags of the command are changes to it.
func loadForSetup(c *cli.Context) (config.Config, error) {
	if c.NArg() > 1 {
		return config.Config{}, errors.New("kelp snapshot setup takes one bucket or directory")
	}
	cfg, err := loadOnServer(c)
	if err != nil {
		return cfg, err
	}
	cfg, _, err = lastConfig(cfg)
	if errors.Is(err, fs.ErrNotExist) {
		err = hint.New("kelp has not been ready on this server yet", "kelp status --wait")
	}
	return cfg, err
}

func setUpBackups(c *cli.Context, cfg config.Config) error {
	if c.IsSet("sheet") && c.String("sheet") == "" {
		return errors.New("--sheet needs the name of a file")
	}
	output, err := setup.OpenSheet(cfg.Paths(), c.String("sheet"), c.App.Writer, c.App.ErrWriter)
	if err != nil {
		return fmt.Errorf("nothing was changed: %w", err)
	}
	// The temporary datastore of the proof logs how it starts and stops.
	ctx, stop := process.Setup(config.Log{Level: config.LogError, Format: cfg.Log.Format}, c.Bool("debug"))
	defer stop()
	c.Context = ctx
	documents := state.Open(cfg)
	defer documents.Close()
	limited, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	cluster, err := setup.Connect(limited, cfg, documents)
	if err != nil {
		return explainTimeout(err)
	}
	cluster.Progress = progressTo(c.App.ErrWriter)
	cluster.Warn = func(text string) { fmt.Fprintln(c.App.ErrWriter, "warning:", printable.Text(text)) }

	plan, err := planBackups(c, cluster, output)
	if errors.Is(err, errDeclined) {
		return err
	}
	if err != nil {
		return fmt.Errorf("nothing was changed: %w", err)
	}
	if err := cluster.Apply(ctx, plan); err != nil {
		return unfinishedSetup(ctx, "not all servers have the new settings", err)
	}
	e, err := cluster.Prove(ctx, configFile(c))
	if err != nil {
		return unfinishedSetup(ctx, "the settings apply, but the backup failed", err)
	}
	printSetup(c, cluster, e)
	sheet, err := cluster.Sheet(ctx)
	if err == nil {
		err = cluster.Deliver(ctx, sheet, output)
	}
	if err != nil {
		return unfinishedSetup(ctx, "the backup works, but the recovery sheet failed", err)
	}
	if c.IsSet("sheet") {
		fmt.Fprintf(c.App.ErrWriter, "Wrote the recovery sheet to %s. It contains the token: move it to a safe place outside the cluster.\n", c.String("sheet"))
	}
	return nil
}

// unfinishedSetup returns the error of a setup that has changed something, and prints no sheet.
func unfinishedSetup(ctx context.Context, outcome string, err error) error {
	if ctx.Err() != nil {
		return hint.New(outcome+": interrupted", "run the command again to finish, and to get the recovery sheet")
	}
	return hint.Wrap(fmt.Errorf("%s: %w", outcome, err), cmp.Or(hint.Of(err), "fix the cause, and run the command again"))
}

// planBackups returns a plan that all servers have tried.
func planBackups(c *cli.Context, cluster *setup.Cluster, output setup.SheetOutput) (setup.Plan, error) {
	request := setup.Request{Place: c.Args().First(), Flags: givenFlags(c)}
	delete(request.Flags, "data-dir") // these two are for the command itself
	delete(request.Flags, "debug")
	request.Current, request.CA = cluster.Current(c.Context)
	if asks(c) {
		request.Ask = func(q setup.Question) (string, error) { return prompt(c, q) }
	}
	var err error
	request.Repeated, err = cluster.WasSetUp(c.Context, configFile(c))
	if err != nil {
		return setup.Plan{}, err
	}
	plan, err := request.Plan()
	if err != nil {
		return plan, err
	}
	next, err := plan.Into(request.Current)
	if err != nil {
		return plan, err
	}
	if err := output.CheckApart(c.Context, next); err != nil {
		return plan, err
	}
	if err := cluster.Try(c.Context, plan); err != nil {
		return plan, err
	}
	if left := request.Current.Snapshots.Shared(request.Current.S3); left != "" && left != next.SnapshotDir() {
		cluster.Warn("the backups in " + left + " stay there, and kelp no longer deletes them")
	}
	if request.LeavesBucket(plan) {
		err = confirm(c, "The backups in "+setup.Place(request.Current)+" stay there. kelp no longer deletes them, and reads them only if the new keys can.")
	}
	return plan, err
}

// printSetup prints the result. The standard output gets only the sheet.
func printSetup(c *cli.Context, cluster *setup.Cluster, e store.Entry) {
	cfg := cluster.Config
	warnOfSnapshot(c, cfg, e)
	if !cfg.S3.Enabled() && !store.OwnerOf(cfg).Shares() {
		warnOfImages(c, cfg)
	}
	fmt.Fprintf(c.App.ErrWriter, "Saved and read back %s, volumes: %s\n", e.Name, volumesOf(e))
	if !cfg.Snapshots.Volumes && !c.IsSet("snapshot-volumes") {
		cluster.Warn("backups of volumes stay off: --snapshot-volumes turns them on")
	}
	if cfg.Snapshots.Disable {
		cluster.Warn("scheduled backups are off: --snapshot-disable=false turns them on")
		return
	}
	fmt.Fprintf(c.App.ErrWriter, "Further backups follow the schedule %q.\n\n", cfg.Snapshots.Schedule)
}
