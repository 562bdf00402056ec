package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/urfave/cli/v2"

	"github.com/kelp-project/kelp/pkg/admin/preflight"
	"github.com/kelp-project/kelp/pkg/agent"
	"github.com/kelp-project/kelp/pkg/backup/drill"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/internal/progress"
	"github.com/kelp-project/kelp/pkg/process"
	"github.com/kelp-project/kelp/pkg/process/bootguard"
	"github.com/kelp-project/kelp/pkg/process/localapi"
	"github.com/kelp-project/kelp/pkg/server"
	"github.com/kelp-project/kelp/pkg/upgrade/cluster"
	"github.com/kelp-project/kelp/pkg/upgrade/machine"
)

func upgradeCommand() *cli.Command {
	return &cli.Command{
		Name:      "upgrade",
		Usage:     "Upgrade kelp on this machine or on all nodes",
		ArgsUsage: "FILE|URL",
		Description: `Verifies the new version with the current configuration and a copy of the data, then restarts kelp.
Pods keep running. If the new version does not become ready in time, the old one is started again.
A server saves a snapshot first.

A URL is that of a program, or of a directory made with "make dist". A .sha256 file or SHA256SUMS
must be next to the program. The program can be compressed (.zst or .gz).

A signed build of kelp also requires a .sig file that fits one of its keys. Use --public-key for
another key, and --sha256 for an unsigned build.

Examples:
  # Show which releases are available
  kelp upgrade --check

  # Upgrade this machine
  kelp upgrade https://kelp.example/

  # Upgrade all nodes, servers first, and go back if an application fails
  kelp upgrade --cluster --check-applications ./kelp-amd64.zst

  # Return to the previous version
  kelp upgrade --rollback`,
		Flags: []cli.Flag{
			&cli.BoolFlag{Name: "check", Usage: "Show which releases are available, and install nothing; run this on a server", DisableDefaultText: true},
			&cli.BoolFlag{Name: "rollback", Usage: "Return to the previous version", DisableDefaultText: true},
			&cli.BoolFlag{Name: "cluster", Usage: "Upgrade all nodes one after another, servers first; run this on a server", DisableDefaultText: true},
			&cli.BoolFlag{Name: "cordon", Usage: "With --cluster, mark each node unschedulable during its upgrade", DisableDefaultText: true},
			&cli.BoolFlag{Name: "drain", Usage: "With --cluster, evict the pods of each node before its upgrade", DisableDefaultText: true},
			checkApplicationsFlag("With --cluster, wait for the applications after each node, and take the upgrade back if one fails"),
			durationFlag("timeout", machine.DefaultTimeout, "Roll back if the new version is not ready after this `DURATION`"),
			&cli.StringFlag{Name: "sha256", Usage: "Expected `CHECKSUM` of the program, instead of the .sha256 file and the keys of this build"},
			&cli.StringFlag{Name: "public-key", Usage: "Verify the program's .sig file with the public key in `FILE` (PEM), instead of the keys of this build"},
			outputFlag("table", "json"),
		},
		Subcommands: []*cli.Command{{
			Name: machine.Rehearse, Hidden: true, Usage: "Test whether this version can start; called by kelp upgrade",
			Action: rehearse,
		}, {
			Name: "check-data", Hidden: true, Usage: "Test whether this version may start on the data directory; called by packages and install.sh",
			Action: func(c *cli.Context) error {
				cfg, _, _ := config.Load(loadOptions(c)) // only the data directory is needed
				if running, err := thisMachine(c.Context, nil); err == nil {
					cfg = running.Config // its flags and its environment can name another directory
				}
				if err := preflight.CheckData(cfg); err != nil {
					return err
				}
				return machine.CheckRunningFormat(c.Context, cfg.Paths())
			},
		}},
		Action: runUpgrade,
	}
}

func runUpgrade(c *cli.Context) error {
	if c.Bool("check") {
		return checkForUpdates(c)
	}
	if err := checkUpgradeFlags(c); err != nil {
		return err
	}
	format := given(c, "output")
	ctx, cancel := untilInterrupt(c)
	defer cancel()
	u, err := thisMachine(ctx, progressTo(progressWriter(c, format)))
	if err != nil {
		return err
	}
	r := machine.Request{Source: c.Args().First(), SHA256: c.String("sha256"), PublicKey: c.String("public-key"), Timeout: c.Duration("timeout")}
	switch {
	case c.Bool("cluster"):
		return upgradeCluster(ctx, c, u, cluster.Request{Request: r, Cordon: c.Bool("cordon"), Drain: c.Bool("drain"), CheckApplications: c.Bool("check-applications")})
	case c.Bool("rollback"):
		err = u.Rollback(ctx, r.Timeout)
	default:
		err = u.Run(ctx, r)
	}
	return reportUpgrade(c, format, u, err)
}

// checkUpgradeFlags returns an error for contradictory flags, and if the user is not root.
func checkUpgradeFlags(c *cli.Context) error {
	rollback := c.Bool("rollback")
	switch {
	case rollback && c.NArg() > 0:
		return errors.New("kelp upgrade --rollback takes no file: it returns to the previous version")
	case !rollback && c.NArg() != 1:
		return hint.New("kelp upgrade takes one file or URL", "kelp upgrade ./kelp-amd64.zst, or kelp upgrade https://kelp.example/")
	case rollback && c.Bool("cluster"):
		return hint.New("--rollback cannot be used with --cluster", "run it on each machine, or run kelp upgrade --cluster with the previous version")
	case !c.Bool("cluster") && (c.Bool("cordon") || c.Bool("drain")):
		return errors.New("--cordon and --drain require --cluster")
	case !c.Bool("cluster") && c.Bool("check-applications"):
		return errors.New("--check-applications requires --cluster, also on a single server")
	case c.Duration("timeout") <= 0:
		return errors.New("--timeout must be greater than 0")
	case os.Geteuid() != 0:
		return errNotRoot
	}
	return nil
}

func upgradeCluster(ctx context.Context, c *cli.Context, u *machine.Upgrade, r cluster.Request) error {
	created, err := cluster.Create(ctx, u, r)
	if err != nil {
		return err
	}
	u.Progress.Step("created upgrade " + created.Name)
	done, err := cluster.Wait(ctx, u.Config, created, u.Progress)
	if given(c, "output") == "json" {
		done.ManagedFields = nil
		return errors.Join(err, printJSON(c.App.Writer, done))
	}
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(c.App.Writer, "upgraded all %d nodes to kelp %s\n", len(done.Status.Nodes), done.Spec.Version)
	return err
}

// progressWriter returns where to print progress: standard error if standard output is JSON.
func progressWriter(c *cli.Context, format string) io.Writer {
	if format == "json" {
		return c.App.ErrWriter
	}
	return c.App.Writer
}

// reportUpgrade prints the result of an upgrade.
func reportUpgrade(c *cli.Context, format string, u *machine.Upgrade, err error) error {
	var same *machine.AlreadyRunningError
	if errors.As(err, &same) {
		if format == "json" {
			return printJSON(c.App.Writer, bootguard.Outcome{From: same.Version, To: same.Version, Succeeded: true})
		}
		_, err := fmt.Fprintln(c.App.Writer, same)
		return err
	}
	var failed *machine.FailedError
	if err != nil && !errors.As(err, &failed) {
		return err
	}
	last, _, readErr := bootguard.Store{Dir: u.Config.Paths().Upgrade}.LastOutcome()
	if readErr != nil {
		return errors.Join(err, readErr)
	}
	switch {
	case format == "json":
		return cmp.Or(printJSON(c.App.Writer, last), err)
	case err != nil:
		return hint.Wrap(err, "the previous version runs again: kelp status shows its state")
	}
	running := last.To
	if !last.Succeeded { // --rollback cancelled a pending upgrade
		running = last.From
	}
	_, err = fmt.Fprintf(c.App.Writer, "kelp %s is running and ready\n", running)
	return err
}

// thisMachine returns an upgrade of the kelp that runs on this machine.
func thisMachine(ctx context.Context, show progress.Func) (*machine.Upgrade, error) {
	socket := config.Default().Paths().StatusSocket
	running, err := machine.FindRunning(ctx, socket)
	if errors.Is(err, localapi.ErrNotRunning) {
		return nil, hint.Wrap(err, "start kelp before you upgrade it; if it cannot start, replace the program file")
	}
	if err != nil {
		return nil, err
	}
	cfg, err := configOf(ctx, running.Role, running.Args, running.Env)
	if err != nil {
		return nil, fmt.Errorf("read the configuration of the running kelp: %w", err)
	}
	if cfg, err = drill.Effective(cfg); err != nil {
		return nil, err
	}
	return &machine.Upgrade{Running: running, Config: cfg, Progress: show, Restart: machine.RequestRestart(socket)}, nil
}

// configOf returns the configuration of a kelp with these arguments and this environment.
func configOf(ctx context.Context, role string, args, env []string) (cfg config.Config, err error) {
	command := serverCommand()
	if role == "agent" {
		command = agentCommand()
	}
	command.Subcommands, command.OnUsageError = nil, usageError
	command.Action = func(c *cli.Context) (err error) {
		opts := loadOptions(c)
		opts.Env = env
		opts.File = cmp.Or(opts.File, valueOf(env, config.FileEnv))
		cfg, _, err = buildConfig(opts)
		return err
	}
	app := &cli.App{
		Name: "kelp", Commands: []*cli.Command{command}, DisableSliceFlagSeparator: true,
		ExitErrHandler: func(*cli.Context, error) {}, OnUsageError: usageError,
	}
	prepare(app.Commands)
	err = app.RunContext(ctx, append([]string{"kelp", role}, args...))
	return cfg, err
}

func rehearse(c *cli.Context) error {
	const maxSize = 1 << 20 // more than the arguments of a process can have
	text, err := io.ReadAll(io.LimitReader(os.Stdin, maxSize))
	if err != nil {
		return fmt.Errorf("read rehearsal: %w", err)
	}
	r, err := machine.ParseRehearsal(text)
	if err != nil {
		return err
	}
	cfg, err := configOf(c.Context, r.Role, r.Args, os.Environ())
	if err != nil {
		return err
	}
	if err := r.CheckFormats(c.Context, cfg); err != nil {
		return err
	}
	if r.Role == "agent" {
		return agent.Rehearse(c.Context, cfg)
	}
	if err := server.Rehearse(c.Context, cfg, r.Snapshot); err != nil {
		return err
	}
	if text := server.DescribeNewUploads(c.Context, cfg); text != "" {
		tellCaller(c, text)
	}
	return nil
}

// tellCaller prints a line of a rehearsal where the person sees it. The kelp upgrade of format 7 discards the output
// of a rehearsal that succeeds.
func tellCaller(c *cli.Context, text string) {
	stderr, err := process.ParentStderr()
	if err != nil {
		fmt.Fprintln(c.App.Writer, text)
		return
	}
	defer stderr.Close()
	fmt.Fprintln(stderr, text)
}
