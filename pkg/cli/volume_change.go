package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/volumes"
)

func restoreVolume(ctx context.Context, v volumeCall) (err error) {
	r := volumes.RestoreRequest{Snapshot: v.cli.String("snapshot"), Node: v.cli.String("node"), To: v.cli.String("to"), Confirm: v.confirmReplacement("its backup of", needsRoom)}
	var results []volumes.Result
	switch lost := v.cli.Bool("lost"); {
	case lost == (v.cli.NArg() > 0), lost && (r.To != "" || v.cli.IsSet("namespace")):
		return hint.New("kelp volume restore takes either a claim, or --lost without --to and --namespace", "kelp volume list shows the claims")
	case lost:
		if results, err = v.cluster.RestoreLost(ctx, r, progressTo(v.cli.App.ErrWriter)); err == nil && len(results) == 0 {
			v.printf("No volume is on a node that has left the cluster. If a node is lost, run kelp node lost NAME.")
		}
	default:
		r.Claim, r.To, err = v.claimAndCopy()
		if err == nil {
			results = append(results, v.cluster.Restore(ctx, r, progressTo(v.cli.App.ErrWriter)))
		}
	}
	return errors.Join(err, v.printRestored(results))
}

// printRestored prints the restores that have succeeded, and returns the errors of the others.
func (v volumeCall) printRestored(results []volumes.Result) (err error) {
	for _, result := range results {
		if result.Err != nil {
			err = errors.Join(err, fmt.Errorf("restore %s: %w", result.Claim, result.Err))
			continue
		}
		v.printf("Restored %s on node %s from %s, backed up at %s.", result.Claim, result.Node, result.Backup.Set, result.Backup.Time.UTC().Format(time.RFC3339))
		v.note(result)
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

const needsRoom = "If the node lacks space for the backup, kelp deletes the oldest data in its trash, also of other claims."

// confirmReplacement returns the question of a command that replaces a volume. The time of the new data
// follows with.
func (v volumeCall) confirmReplacement(with string, warnings ...string) func(volumes.Replacement) error {
	return func(r volumes.Replacement) error {
		fate := fmt.Sprintf("The current data stays in the trash for %s, unless the disk fills up.", v.config.Volumes.KeepDeleted)
		if v.config.Volumes.KeepDeleted == 0 {
			fate = "The current data is deleted, because volumes.keepDeleted is 0."
		}
		return confirm(v.cli, fmt.Sprintf("This restarts the pods of %s, and replaces its data on node %s with %s %s.\n%s",
			r.Claim, r.Node, with, r.With.UTC().Format(time.RFC3339), strings.Join(append([]string{fate}, warnings...), "\n")))
	}
}

func (v volumeCall) note(r volumes.Result) {
	if r.Note != "" {
		v.warn("note: " + r.Note)
	}
}

func moveVolume(ctx context.Context, v volumeCall) error {
	claim, err := v.claim()
	if err != nil {
		return err
	}
	node := v.cli.Args().Get(1)
	if node == "" {
		return errors.New("the name of the node is empty")
	}
	result := v.cluster.Move(ctx, claim, node, progressTo(v.cli.App.ErrWriter))
	if result.Err != nil {
		return fmt.Errorf("move %s: %w", claim, result.Err)
	}
	v.printf("The volume of %s is on node %s.", claim, result.Node)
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
