package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/backup/volumes"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

func backUpVolumes(ctx context.Context, v volumeCall) error {
	r := volumes.BackupRequest{Standalone: true}
	all, err := v.cluster.List(ctx, v.config.Snapshots)
	if err != nil {
		return err
	}
	for _, text := range v.cli.Args().Slice() {
		claim, err := claimName(text, v.cli.String("namespace"))
		if err != nil {
			return err
		}
		if !slices.ContainsFunc(all, func(s volumes.Status) bool { return s.Claim == claim }) {
			return hinted{fmt.Errorf("claim %s has no local volume", claim), "kelp volume list shows the claims"}
		}
		r.Claims = append(r.Claims, claim)
	}
	if namespace := v.cli.String("namespace"); namespace != "" && len(r.Claims) == 0 {
		for _, s := range all {
			if strings.HasPrefix(s.Claim, namespace+"/") && !s.Excluded {
				r.Claims = append(r.Claims, s.Claim)
			}
		}
		if len(r.Claims) == 0 {
			return fmt.Errorf("namespace %s has no local volume to back up", namespace)
		}
	}
	if r.To, err = backup.VolumeLocation(ctx, v.config, v.kube); err != nil {
		return err
	}
	var set volumes.Set
	for err = volumes.ErrExists; errors.Is(err, volumes.ErrExists); {
		if r.Name != "" {
			poll.Pause(ctx, time.Second)
		}
		r.Name = "volumes-" + strings.ToLower(time.Now().UTC().Format("20060102T150405Z"))
		set, err = v.cluster.Backup(ctx, r, v.progress)
	}
	if err != nil {
		return err
	}
	total := set.Volumes + len(set.Lacking)
	v.printf("Backed up %d of %d volumes (%s) to %s as %s.", set.Volumes, total, volumes.Size(set.Bytes), set.Location.Path, set.Name)
	var failed []error
	for _, l := range set.Lacking {
		failed = append(failed, fmt.Errorf("back up %s on node %s: %s", l.Claim, l.Node, l.Reason))
	}
	return errors.Join(failed...)
}

func forgetVolumes(ctx context.Context, v volumeCall) error {
	sets, err := v.cluster.Sets(ctx)
	if err != nil {
		return err
	}
	for _, name := range v.cli.Args().Slice() {
		if !slices.ContainsFunc(sets, func(s volumes.Set) bool { return s.Name == name }) {
			return hinted{fmt.Errorf("there is no backup %q", name), "kelp volume list CLAIM shows the backups of a claim"}
		}
	}
	for _, name := range v.cli.Args().Slice() {
		if err := v.cluster.Forget(ctx, name); err != nil {
			return err
		}
		v.printf("Deleted the volume backups of %s.", name)
	}
	return nil
}

func restoreVolume(ctx context.Context, v volumeCall) (err error) {
	r := volumes.RestoreRequest{Snapshot: v.cli.String("snapshot"), Node: v.cli.String("node"), To: v.cli.String("to")}
	var results []volumes.Result
	switch lost := v.cli.Bool("lost"); {
	case lost == (v.cli.NArg() > 0), lost && (r.To != "" || v.cli.IsSet("namespace")):
		return hinted{errors.New("kelp volume restore takes either a claim, or --lost without --to and --namespace"), "kelp volume list shows the claims"}
	case lost:
		if results, err = v.cluster.RestoreLost(ctx, r, v.progress); err == nil && len(results) == 0 {
			v.printf("No volume is on a node that has left the cluster. If a node is lost, run kelp node evict first.")
		}
	default:
		if r.Claim, err = v.claim(); err == nil && r.To != "" {
			namespace, _, _ := strings.Cut(r.Claim, "/")
			r.To, err = claimName(r.To, namespace)
		}
		if err == nil {
			results = append(results, v.cluster.Restore(ctx, r, v.progress))
		}
	}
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

func (v volumeCall) note(r volumes.Result) {
	if r.Note != "" {
		v.progress("note: " + r.Note)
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
	result := v.cluster.Move(ctx, claim, node, v.progress)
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
	if err := v.cluster.Cancel(ctx, claim, v.progress); err != nil {
		return fmt.Errorf("cancel operation of %s: %w", claim, err)
	}
	v.printf("The volume of %s is not being restored or moved.", claim)
	return nil
}
