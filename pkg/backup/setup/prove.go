package setup

import (
	"context"
	"errors"
	"fmt"

	"github.com/kelp-project/kelp/pkg/backup/restore"
	"github.com/kelp-project/kelp/pkg/backup/save"
	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/volumes"
)

// Prove saves a backup with the settings in effect, and reads all of it back from its place. ConfigFile is
// "" for the default.
func (c *Cluster) Prove(ctx context.Context, configFile string) (store.Entry, error) {
	c.Progress.Step("Saving a backup")
	from := save.SourceOf(c.Config)
	from.ConfigFile = configFile
	if from.FallsBack() {
		return store.Entry{}, fmt.Errorf("%s is no longer mounted", Place(c.Config))
	}
	e, err := save.Live(ctx, from, save.Request{Name: "setup", Reason: store.OnDemand, Volumes: c.Config.Snapshots.Volumes, Progress: c.Progress})
	if err != nil {
		return e, err
	}
	save.Publish(ctx, from, e) // The server may not have adopted a new directory yet.
	for _, missing := range e.Missing {
		c.Warn("the snapshot lacks " + missing)
	}
	if c.Config.S3.Enabled() {
		err = c.proveCopy(ctx, e.Name)
	} else {
		err = c.proveImages(ctx, from.Owner, e)
	}
	if err != nil {
		return e, err
	}
	lacksRoom := e.Volumes != nil && e.Volumes.NoRoom > 0
	if e.LacksVolumes() || lacksRoom {
		return e, fmt.Errorf("snapshot %s lacks volumes", e.Name)
	}
	c.Progress.Step("Restoring the snapshot to a temporary directory")
	if _, err := restore.Verify(ctx, restore.TargetOf(c.Config), e.Location); err != nil {
		return e, err
	}
	return e, c.proveVolumes(ctx, e)
}

// proveCopy uploads a snapshot with its images, downloads them and compares them.
func (c *Cluster) proveCopy(ctx context.Context, name string) error {
	b, err := c.bucket(ctx)
	if err != nil {
		return err
	}
	owner := store.OwnerOf(c.Config)
	e, err := owner.Upload(ctx, b, name, false, c.Progress)
	if err != nil {
		return err
	}
	save.Publish(ctx, save.SourceOf(c.Config), e)
	c.Progress.Step("Reading the snapshot back")
	valid, err := owner.VerifyCopies(ctx, b, []store.Entry{e})
	if err == nil && len(valid) == 0 {
		return fmt.Errorf("could not read %s back", b.URL(name))
	}
	return err
}

// proveImages stores the imported images of a snapshot in the directory, and reads them.
func (c *Cluster) proveImages(ctx context.Context, owner store.Owner, e store.Entry) error {
	e, err := owner.Complete(ctx, e, c.Progress)
	if err != nil {
		return err
	}
	return owner.VerifyImages(ctx, []store.Entry{e})
}

func (c *Cluster) proveVolumes(ctx context.Context, e store.Entry) error {
	if e.Volumes == nil || e.Volumes.Count == 0 {
		return nil
	}
	c.Progress.Step("Reading the volumes back")
	results, err := volumes.NewClient(c.documents).Verify(ctx, []string{e.Volumes.Name}, true, c.Progress)
	for _, r := range results {
		if r.Problem != "" {
			err = errors.Join(err, fmt.Errorf("the backup of volume %s is invalid: %s", r.Claim, r.Problem))
		}
	}
	if err == nil && len(results) < e.Volumes.Count {
		return fmt.Errorf("only %d of %d volumes were read back", len(results), e.Volumes.Count)
	}
	return err
}
