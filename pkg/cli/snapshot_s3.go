package cli

import (
	"errors"
	"fmt"
	"time"

	"github.com/urfave/cli/v2"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/backup"
	"github.com/kelp-project/kelp/pkg/backup/drill"
	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// openBucket returns the configured bucket, also in a drill, which may read it.
func openBucket(c *cli.Context, cfg config.Config) (*store.Bucket, error) {
	configured, err := validConfig(c)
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
		url, err := snapshotDir(cfg).Upload(c.Context, b, name)
		if err == nil {
			fmt.Fprintf(c.App.Writer, "uploaded %s to %s\n", name, url)
		}
		return err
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
