package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/backup/save"
	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/volumelist"
)

func backUpVolumes(ctx context.Context, v volumeCall) error {
	r := volumes.BackupRequest{Standalone: true, StartOver: v.cli.Bool("start-over")}
	all, err := volumelist.For(v.cluster).List(ctx, v.config.Snapshots)
	if err != nil {
		return err
	}
	for _, text := range v.cli.Args().Slice() {
		claim, err := claimName(text, v.cli.String("namespace"))
		if err != nil {
			return err
		}
		if !slices.ContainsFunc(all, func(s volumelist.Status) bool { return s.Claim == claim }) {
			return hint.Wrap(fmt.Errorf("claim %s has no local volume", claim), "kelp volume list shows the claims")
		}
		if err := volumelist.CheckIncluded(all, claim); err != nil {
			return err
		}
		r.Claims = append(r.Claims, claim)
	}
	if namespace := v.cli.String("namespace"); namespace != "" && len(r.Claims) == 0 {
		for _, s := range all {
			if strings.HasPrefix(s.Claim, namespace+"/") && !s.Excluded && s.Omitted == "" {
				r.Claims = append(r.Claims, s.Claim)
			}
		}
		if len(r.Claims) == 0 {
			return fmt.Errorf("namespace %s has no local volume to back up", namespace)
		}
	}
	if r.To, err = store.OwnerOf(v.config).VolumeLocation(ctx, v.kube); err != nil {
		return err
	}
	if err := fitBackup(ctx, v, &r); err != nil {
		return err
	}
	var set volumes.Set
	for err = volumes.ErrExists; errors.Is(err, volumes.ErrExists); {
		if r.Name != "" {
			poll.Pause(ctx, time.Second)
		}
		r.Name = "volumes-" + strings.ToLower(time.Now().UTC().Format("20060102T150405Z"))
		set, err = v.cluster.Backup(ctx, r, progressTo(v.cli.App.ErrWriter))
	}
	if err != nil {
		return err
	}
	total := set.Volumes + len(set.Lacking)
	if v.cli.NArg() == 0 {
		total += warnOfOmissions(v.cli, v.config, v.cli.String("namespace"))
	}
	v.printf("Backed up %d of %d volumes (%s) to %s as %s.", set.Volumes, total, printable.Quantity(set.Bytes), set.Location.Path, set.Name)
	warnOfBackups(v.cli, v.config, set.Name)
	warnOfHidden(v.cli, v.config, r.Claims...)
	var failed []error
	for _, l := range set.Lacking {
		failed = append(failed, fmt.Errorf("back up %s on node %s: %s", l.Claim, l.Node, l.Reason))
	}
	for _, l := range set.NotConsistent { // the warning has the cause
		failed = append(failed, fmt.Errorf("the backup of %s is not consistent, so a restore takes it only by name", l.Claim))
	}
	return errors.Join(failed...)
}

// fitBackup makes room for a backup, and leaves out the volumes that do not fit.
func fitBackup(ctx context.Context, v volumeCall, r *volumes.BackupRequest) (err error) {
	claims := r.Claims
	if len(claims) == 0 {
		if claims, err = v.cluster.WantedClaims(ctx); err != nil {
			return err
		}
	}
	return save.Fit(ctx, store.OwnerOf(v.config), v.cluster.Client, r, claims, progressTo(v.cli.App.ErrWriter))
}

// exceptNeeded ends a sentence about the deletion of backups.
const exceptNeeded = ", except for backups that kelp must keep, such as the newest backup of an existing claim. kelp volume list CLAIM shows what stays."

func forgetVolumes(ctx context.Context, v volumeCall) error {
	sets, err := v.cluster.Sets(ctx)
	if err != nil {
		return err
	}
	if err := checkForget(sets, v.cli.Args().Slice(), v.cli.Bool("force")); err != nil {
		return err
	}
	if err := confirm(v.cli, "This deletes the volume backups of "+strings.Join(v.cli.Args().Slice(), ", ")+" for good"+exceptNeeded); err != nil {
		return err
	}
	for _, name := range v.cli.Args().Slice() {
		if err := v.cluster.Forget(ctx, name); err != nil {
			return err
		}
		v.printf("Deleted the volume backups of %s%s", name, exceptNeeded)
	}
	return nil
}

// checkForget returns an error unless all names are backups that the user may delete.
func checkForget(sets []volumes.Set, names []string, force bool) error {
	for _, name := range names {
		i := slices.IndexFunc(sets, func(s volumes.Set) bool { return s.Name == name })
		if i < 0 {
			return hint.Wrap(fmt.Errorf("there is no backup %q", name), "kelp volume list CLAIM shows the backups of a claim")
		}
		if !sets[i].Standalone && !sets[i].Found && !force {
			return hint.Wrap(
				fmt.Errorf("the volume backups of %s belong to a snapshot", name),
				"kelp snapshot delete removes them with the snapshot; use --force if that is lost, or if you no longer need its volumes",
			)
		}
	}
	return nil
}
