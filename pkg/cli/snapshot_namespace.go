package cli

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"
	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/kelp-project/kelp/pkg/backup/namespace"
	"github.com/kelp-project/kelp/pkg/backup/objects"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/internal/printable"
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
	for _, flag := range []string{"keep-servers", "remove-agents", "roll-back-volumes", "drill", "drill-allow", "take-over"} {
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
	r := namespace.Request{Namespace: c.String("namespace"), DryRun: c.Bool("dry-run"), AllowEmpty: c.Bool("allow-empty-volumes"), Progress: progressTo(c.App.ErrWriter)}
	r.Questions = volumeQuestions(c, cfg)
	if r.DryRun {
		r.Confirm = nil // a dry run changes nothing
	}
	var err error
	if r.Prefer, err = preference(c, copies.PreferBackup); err != nil {
		return err
	}
	if r.API, err = restoreClients(cfg); err != nil {
		return err
	}
	if r.Volumes, err = volumes.Open(cfg); err != nil {
		return err
	}
	defer r.Volumes.Close()
	return withObjects(c, cfg, func(s *objects.Snapshot) error {
		results, err := namespace.Restore(c.Context, s, r)
		switch {
		case c.Context.Err() != nil, errors.Is(err, errDeclined):
			return hint.New("interrupted", "run the command again to continue")
		case err != nil:
			return err
		}
		return printRestored(c.App.Writer, r, results)
	})
}

// printRestored lists the objects, those that need attention last. It returns an error if one has failed.
func printRestored(w io.Writer, r namespace.Request, results []namespace.Result) error {
	var counts []string
	failed, subject, failure := false, "Namespace "+r.Namespace, "namespace "+r.Namespace+" cannot be restored completely"
	if r.Namespace == "" {
		subject, failure = "All namespaces", "not all objects were created"
	}
	for _, outcome := range []namespace.Outcome{namespace.Unchanged, namespace.Created, namespace.Skipped, namespace.Conflict, namespace.Failed} {
		count := 0
		for _, result := range results {
			if result.Outcome != outcome {
				continue
			}
			count++
			line := strings.TrimSuffix(result.String()+": "+strings.Join(result.Notes, "; "), ": ")
			if r.Namespace == "" && result.Namespace != "" {
				line = result.Namespace + " " + line
			}
			fmt.Fprintf(w, "%-9s  %s\n", outcome, printable.Line(line))
		}
		if count > 0 {
			counts, failed = append(counts, fmt.Sprintf("%s: %d", outcome, count)), outcome == namespace.Failed
		}
	}
	if r.Namespace != "" && slices.ContainsFunc(results, func(result namespace.Result) bool { return result.OutlastsSnapshot }) {
		fmt.Fprintln(w, "The volumes can have data that is newer than the snapshot. If you have updated the application since the snapshot, "+
			"its older version starts with that data, so repeat the update right after the restore.")
	}
	fmt.Fprintf(w, "%s (%s)\n", subject, strings.Join(counts, ", "))
	if r.DryRun && slices.ContainsFunc(results, func(result namespace.Result) bool { return result.HasNewerData }) {
		fmt.Fprintln(w, "Some claims have newer data than they would get. With --prefer newest, they get that.")
	}
	if r.DryRun {
		fmt.Fprintln(w, "This was a dry run: nothing was changed.")
	}
	if failed {
		return hint.New(failure, "fix what has failed, and run the command again")
	}
	return nil
}
