package cli

import (
	"context"
	"errors"
	"fmt"

	"github.com/urfave/cli/v2"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/kelp-project/kelp/pkg/backup/namespace"
	"github.com/kelp-project/kelp/pkg/backup/objects"
	"github.com/kelp-project/kelp/pkg/backup/versions"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/process"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
)

// checkRestoreScope rejects flags of the other kind of restore. An empty variable in --namespace, or
// --dry-run alone, must not replace the whole cluster.
func checkRestoreScope(c *cli.Context) error {
	if !c.IsSet("namespace") {
		for _, flag := range []string{"dry-run", "allow-empty-volumes"} {
			if c.IsSet(flag) {
				return fmt.Errorf("--%s requires --namespace", flag)
			}
		}
		return nil
	}
	for _, flag := range []string{"keep-servers", "remove-agents", "drill", "drill-allow", "take-over"} {
		if c.IsSet(flag) {
			return fmt.Errorf("--%s cannot be used with --namespace: it is for a restore of the whole cluster", flag)
		}
	}
	if name := c.String("namespace"); len(validation.IsDNS1123Label(name)) > 0 {
		return fmt.Errorf("invalid namespace %q: want the name of one namespace", name)
	}
	return nil
}

func restoreNamespace(c *cli.Context, cfg config.Config) error {
	r := namespace.Request{
		Namespace: c.String("namespace"), DryRun: c.Bool("dry-run"), AllowEmpty: c.Bool("allow-empty-volumes"),
		RollBack: c.Bool("roll-back-volumes"), KeepNewerData: c.Bool("keep-newer-data"),
		Questions: volumeQuestions(c, cfg), Progress: progressTo(c.App.ErrWriter),
	}
	if r.DryRun {
		r.Confirm = nil // a dry run changes nothing
	}
	var err error
	if r.Prefer, err = preference(c, copies.PreferBackup); err != nil {
		return err
	}
	if r.RollBack && r.Prefer == copies.PreferNewest {
		return errors.New("--prefer newest cannot be used with --roll-back-volumes, which takes backups")
	}
	if r.API, err = restoreClients(cfg); err != nil {
		return err
	}
	if r.Volumes, err = volumes.Open(cfg); err != nil {
		return err
	}
	defer r.Volumes.Close()
	ctx, stop := process.Setup(config.Log{Level: config.LogError, Format: cfg.Log.Format}, cfg.Debug)
	defer stop()
	c.Context = ctx
	err = restoreState(c, cfg, r)
	if ctx.Err() != nil {
		return hint.New("interrupted", "run the command again to continue")
	}
	return err
}

// restoreState restores the state in the named snapshot, or else that before the last loss.
func restoreState(c *cli.Context, cfg config.Config, r namespace.Request) error {
	var err error
	if r.History, err = historyOf(c, cfg, r); err != nil {
		return err
	}
	var last namespace.Last
	if c.Args().Present() {
		last.State, err = namedState(c, cfg, r)
	} else {
		last, err = r.History.LastIn(c.Context, r.API)
	}
	if err != nil {
		return err
	}
	results, err := namespace.Restore(c.Context, last.State, r)
	if refusal, found := errors.AsType[*versions.Error](err); found && asks(c) {
		takeBack, declined := chooseData(c, refusal)
		if declined != nil {
			return declined
		}
		r = r.After(refusal, takeBack)
		results, err = namespace.Restore(c.Context, last.State, r)
	}
	if err != nil {
		return err
	}
	return printRestored(c.App.Writer, r, results, closingLines(r, last, results, c.Args().Present())...)
}

func historyOf(c *cli.Context, cfg config.Config, r namespace.Request) (*namespace.History, error) {
	system, err := r.API.Kube.CoreV1().Namespaces().Get(c.Context, metav1.NamespaceSystem, metav1.GetOptions{})
	if err != nil {
		return nil, hint.Wrap(fmt.Errorf("restore namespace %s: %w", r.Namespace, err), namespace.NeedsCluster)
	}
	warn := func(err error) { fmt.Fprintf(c.App.ErrWriter, "warning: %s\n", printable.Line(err.Error())) }
	open := func(ctx context.Context, file string, use func(*objects.Snapshot) error) error {
		return openSnapshot(ctx, cfg, file, use)
	}
	sources, failed := namespace.Sources(c.Context, cfg, string(system.UID), r.Namespace, open)
	for _, err := range failed {
		warn(err)
	}
	return namespace.NewHistory(r.Namespace, sources, warn), nil
}

func namedState(c *cli.Context, cfg config.Config, r namespace.Request) (namespace.State, error) {
	state, found, err := r.History.Named(c.Context, c.Args().First())
	if found {
		return state, err
	}
	err = withObjects(c, cfg, func(s *objects.Snapshot) error {
		state, err = namespace.ReadState(c.Context, s, r.Namespace)
		return err
	})
	return state, err
}
