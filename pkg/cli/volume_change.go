package cli

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/kelp-project/kelp/pkg/host/nodepaths"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

func restoreVolume(ctx context.Context, v volumeCall) error {
	r, err := v.restoreFlags()
	if err != nil {
		return err
	}
	switch lost := v.cli.Bool("lost"); {
	case v.cli.Bool("all"):
		return v.restoreAll(ctx, r)
	case lost == (v.cli.NArg() > 0), lost && (r.To != "" || v.cli.IsSet("namespace")):
		return hint.New("kelp volume restore takes either claims, or --all, or --lost without --to and --namespace", "kelp volume list shows the claims")
	case v.cli.NArg() > 1:
		return v.restoreTogether(ctx, r)
	case lost:
		return v.restoreLost(ctx, planning.RescueRequest{Snapshot: r.Snapshot, Node: r.Node, Prefer: r.Prefer, Questions: r.Questions})
	}
	r.Claim, r.To, err = v.claimAndCopy()
	if err != nil {
		return err
	}
	return v.printRestored([]planning.Result{planning.For(v.cluster).Restore(ctx, r, progressTo(v.cli.App.ErrWriter))})
}

// restoreFlags returns a request without a claim.
func (v volumeCall) restoreFlags() (r planning.RestoreRequest, err error) {
	r = planning.RestoreRequest{Snapshot: v.cli.String("snapshot"), Node: v.cli.String("node"), To: v.cli.String("to"), Replace: v.cli.Bool("replace")}
	r.Questions = volumeQuestions(v.cli, v.config)
	if r.Prefer, err = preference(v.cli, copies.PreferBackup); err != nil {
		return r, err
	}
	if r.Dir, err = dirFlag(v.cli); err != nil {
		return r, err
	}
	now := time.Now()
	if r.Before, err = timeFlag(v.cli, "before", now, now); err != nil {
		return r, err
	}
	choosesOtherwise := r.Snapshot != "" || r.Prefer == copies.PreferNewest || v.cli.Bool("lost")
	switch {
	case v.cli.IsSet("before") && r.Before.IsZero(): // an empty variable in a script must not select the newest backup
		return r, errors.New("--before is empty")
	case !r.Before.IsZero() && choosesOtherwise:
		return r, errors.New("--before takes neither --snapshot, --lost nor --prefer newest")
	case r.Dir != "" && v.cli.Bool("lost"):
		return r, hint.New("--lost takes no --dir", "restore one claim at a time")
	case r.Replace && r.To == "": // nor must it replace the data of the source
		return r, hint.New("--replace needs --to", "without both, the command replaces the data of the claim itself")
	}
	return r, nil
}

// restoreAll restores the volumes of the namespace, with the flags in a request that has no claim.
func (v volumeCall) restoreAll(ctx context.Context, r planning.RestoreRequest) error {
	if v.cli.NArg() > 0 || v.cli.Bool("lost") || r.To != "" || r.Prefer == copies.PreferNewest {
		return hint.New("--all takes no claim, and neither --lost, --to nor --prefer newest", "--namespace and --snapshot select the volumes and their backups")
	}
	namespace := "default"
	if v.cli.IsSet("namespace") { // an empty variable in a script must not select other volumes
		namespace = v.cli.String("namespace")
	}
	all := planning.RestoreAllRequest{Namespace: namespace, Snapshot: r.Snapshot, Before: r.Before, Dir: r.Dir, Node: r.Node, Questions: r.Questions}
	results, err := planning.For(v.cluster).RestoreAll(ctx, all, progressTo(v.cli.App.ErrWriter))
	if err != nil {
		return fmt.Errorf("restore the volumes of namespace %q: %w", namespace, err)
	}
	return v.printRestored(results)
}

// restoreTogether restores the claims in the arguments, with the flags in a request that has no claim.
func (v volumeCall) restoreTogether(ctx context.Context, r planning.RestoreRequest) error {
	if r.To != "" || r.Prefer == copies.PreferNewest {
		return hint.New("a restore of several claims takes neither --to nor --prefer newest", "restore one claim at a time")
	}
	together := planning.RestoreAllRequest{Snapshot: r.Snapshot, Before: r.Before, Dir: r.Dir, Node: r.Node, Questions: r.Questions}
	for _, text := range v.cli.Args().Slice() {
		claim, err := claimName(text, v.cli.String("namespace"))
		if err != nil {
			return err
		}
		together.Claims = append(together.Claims, claim)
	}
	results, err := planning.For(v.cluster).RestoreAll(ctx, together, progressTo(v.cli.App.ErrWriter))
	if err != nil {
		return fmt.Errorf("restore %s: %w", strings.Join(together.Claims, ", "), err)
	}
	return v.printRestored(results)
}

func (v volumeCall) restoreLost(ctx context.Context, r planning.RescueRequest) error {
	results, err := planning.For(v.cluster).RestoreLost(ctx, r, progressTo(v.cli.App.ErrWriter))
	if err == nil && len(results) == 0 {
		v.printf("No volume is on a node that has left the cluster. If a node is lost, run kelp node lost NAME.")
	}
	return errors.Join(err, v.printRestored(results))
}

// printRestored prints the restores that have succeeded, and returns the errors of the others.
func (v volumeCall) printRestored(results []planning.Result) (err error) {
	for _, result := range results {
		if result.Err != nil {
			err = errors.Join(err, fmt.Errorf("restore %s: %w", result.Claim, result.Err))
			continue
		}
		v.printRecovered(result)
	}
	return err
}

// claimAndCopy returns the claim in the first argument, and that of --to or "".
func (v volumeCall) claimAndCopy() (claim, to string, err error) {
	claim, err = v.claim()
	if err != nil || v.cli.String("to") == "" {
		return claim, "", err
	}
	namespace, _, _ := strings.Cut(claim, "/")
	to, err = claimName(v.cli.String("to"), namespace)
	return claim, to, err
}

func (v volumeCall) note(r planning.Result) {
	if r.Note != "" {
		v.warn("note: " + r.Note)
	}
}

// dirFlag returns the node path in --dir, volumedir.DefaultDir, or "".
func dirFlag(c *cli.Context) (string, error) {
	dir := c.String("dir")
	if !c.IsSet("dir") || dir == volumedir.DefaultDir {
		return dir, nil
	}
	if dir != "" {
		dir = filepath.Clean(dir)
	}
	if err := nodepaths.Check(dir); err != nil {
		return "", hint.Wrap(fmt.Errorf("--dir: %w", err), "name a directory of the node, or "+volumedir.DefaultDir)
	}
	return dir, nil
}

func moveVolume(ctx context.Context, v volumeCall) error {
	claim, err := v.claim()
	if err != nil {
		return err
	}
	node := v.cli.Args().Get(1)
	dir, err := dirFlag(v.cli)
	switch {
	case err != nil:
		return err
	case node == "" && v.cli.NArg() > 1:
		return errors.New("the name of the node is empty")
	case strings.HasPrefix(node, "/"):
		return hint.New(node+" is not a node", "pass a directory with --dir")
	case node == "" && dir == "":
		return hint.New("kelp volume move takes a node, --dir or both", "kelp node list shows the nodes")
	}
	result := planning.For(v.cluster).MoveInto(ctx, claim, node, dir, progressTo(v.cli.App.ErrWriter))
	if result.Err != nil {
		return fmt.Errorf("move %s: %w", claim, result.Err)
	}
	if result.NodePath == "" {
		v.printf("The volume of %s is on node %s.", claim, result.Node)
	} else {
		v.printf("The volume of %s is on node %s, in %s.", claim, result.Node, result.NodePath)
	}
	v.note(result)
	return nil
}

func cancelVolume(ctx context.Context, v volumeCall) error {
	claim, err := v.claim()
	if err != nil {
		return err
	}
	if err := v.cluster.Cancel(ctx, claim, progressTo(v.cli.App.ErrWriter)); err != nil {
		return fmt.Errorf("cancel operation of %s: %w", claim, err)
	}
	v.printf("Any restore, move, undelete or import of %s is canceled. The claim keeps its data.", claim)
	return nil
}
