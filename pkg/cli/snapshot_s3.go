package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/urfave/cli/v2"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/backup/drill"
	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/cluster/imagestore"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// openBucket returns the configured bucket, also in a drill, which may read it.
func openBucket(c *cli.Context, cfg config.Config) (*store.Bucket, error) {
	configured, err := orRegisteredAddresses(validConfig(c))
	if err != nil {
		return nil, err
	}
	return store.OpenBucket(c.Context, configured.S3, func() (kubernetes.Interface, error) { return apiClient(cfg) })
}

func listCopies(c *cli.Context, cfg config.Config) error {
	b, err := openBucket(c, cfg)
	if err != nil {
		return err
	}
	list, err := b.List(c.Context)
	if err != nil {
		return err
	}
	copies := listing[store.Copy]{
		columns: []string{"NAME", "SIZE", "UPLOADED", "URL"},
		row: func(e store.Copy) []string {
			return []string{e.Name, printable.Size(e.Size), e.Copied.Local().Format(time.DateTime), e.URL}
		},
		name: func(e store.Copy) string { return e.Name },
	}
	return copies.print(c.App.Writer, given(c, "output"), list)
}

func uploadSnapshots(c *cli.Context, cfg config.Config) error {
	if d, err := drill.Current(cfg.Paths()); err != nil {
		return err
	} else if d != nil {
		return errors.New("this cluster is a drill, and does not write to the bucket")
	}
	return eachSnapshot(c, cfg, func(b *store.Bucket, name string) error {
		e, err := store.OwnerOf(cfg).Upload(c.Context, b, name, true, progressTo(c.App.ErrWriter))
		if err == nil {
			fmt.Fprintf(c.App.Writer, "uploaded %s to %s\n", name, e.Uploaded)
		}
		return cmp.Or(err, e.ImagesError())
	})
}

func downloadSnapshots(c *cli.Context, cfg config.Config) error {
	return eachSnapshot(c, cfg, func(b *store.Bucket, name string) error {
		e, err := b.Download(c.Context, backup.KeyringOf(cfg), name, snapshotDir(cfg))
		if err != nil {
			return err
		}
		return printEntry(c.App.Writer, e)
	})
}

// eachSnapshot calls do for each snapshot that the arguments name.
func eachSnapshot(c *cli.Context, cfg config.Config, do func(*store.Bucket, string) error) error {
	if !c.Args().Present() {
		return errNoSnapshot
	}
	b, err := openBucket(c, cfg)
	if err != nil {
		return err
	}
	for _, name := range c.Args().Slice() {
		if err := do(b, name); err != nil {
			return err
		}
	}
	return nil
}

// uploadSaved uploads a new snapshot, or completes it in a directory.
func uploadSaved(c *cli.Context, cfg config.Config, e store.Entry) (store.Entry, error) {
	if !cfg.S3.Enabled() {
		return completeSaved(c, cfg, e)
	}
	if c.Bool("no-wait") {
		fmt.Fprintln(c.App.ErrWriter, "note: the snapshot is not in the bucket yet: kelp uploads it in the background")
		return e, nil
	}
	show := progressTo(c.App.ErrWriter)
	show.Step("Uploading snapshot")
	var uploaded store.Entry
	b, err := openBucket(c, cfg)
	if err == nil {
		uploaded, err = store.OwnerOf(cfg).Upload(c.Context, b, e.Name, false, show)
	}
	if err != nil && uploaded.Uploaded != "" {
		return uploaded, hint.Wrap(fmt.Errorf("snapshot %s is in the bucket, but not all of its imported images: %w", e.Name, err), "kelp tries again by itself, and kelp status shows the result")
	}
	if err != nil {
		return e, hint.Wrap(fmt.Errorf("snapshot %s was saved, but not uploaded: %w", e.Name, err), "kelp tries again by itself, and kelp status shows the result")
	}
	return uploaded, uploaded.ImagesError()
}

// completeSaved adds the imported images to a snapshot in the directory of the cluster. For a snapshot elsewhere, it
// names the images that have no backup.
func completeSaved(c *cli.Context, cfg config.Config, e store.Entry) (store.Entry, error) {
	owner := store.OwnerOf(cfg)
	switch {
	case !owner.Shares():
		warnOfImages(c, cfg)
		return e, nil
	case e.Location != owner.Dir.Path(e.Name):
		return e, hint.New(fmt.Sprintf("snapshot %s was saved only on this server's own disk, because %s is not mounted or does not respond", e.Name, owner.Dir),
			"kelp status shows what to do")
	case c.Bool("no-wait"):
		return e, nil
	}
	e, err := owner.Complete(c.Context, e, progressTo(c.App.ErrWriter))
	if err != nil {
		return e, hint.Wrap(fmt.Errorf("snapshot %s was saved, but not all that a recovery needs: %w", e.Name, err), "kelp tries again by itself, and kelp status shows the result")
	}
	return e, e.ImagesError()
}

func warnOfImages(c *cli.Context, cfg config.Config) {
	if !atomicfile.Exists(cfg.Paths().ImageStore) {
		return
	}
	documents := state.Open(cfg)
	defer documents.Close()
	ctx, cancel := context.WithTimeout(c.Context, 5*time.Second)
	defer cancel()
	names, _ := imagestore.Names(ctx, documents) // fails without a quorum, of which the user was warned
	for _, name := range names {
		fmt.Fprintf(c.App.ErrWriter, "warning: the imported image %s is left out, because the cluster has no bucket or directory for backups\n", name)
	}
}

// verifyCopies checks what some snapshots have in the bucket, or else the imported images next to them.
func verifyCopies(c *cli.Context, cfg config.Config, list []store.Entry) error {
	if !cfg.S3.Enabled() {
		return store.OwnerOf(cfg).VerifyImages(c.Context, list)
	}
	b, err := openBucket(c, cfg)
	if err != nil { // a Secret cannot be read while kelp is stopped
		fmt.Fprintf(c.App.ErrWriter, "warning: the copies in the bucket were not verified: %v\n", err)
		return nil
	}
	valid, err := store.OwnerOf(cfg).VerifyCopies(c.Context, b, list)
	for _, url := range valid {
		fmt.Fprintf(c.App.Writer, "the copy %s is valid\n", url)
	}
	return err
}
