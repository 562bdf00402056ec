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

func uploadSnapshots(c *cli.Context) error {
	cfg, _, err := snapshotDir(c)
	if err != nil {
		return err
	}
	if d, err := drill.Current(cfg.Paths()); err != nil {
		return err
	} else if d != nil {
		return errors.New("this cluster is a drill, and does not write to the bucket")
	}
	return eachSnapshot(c, func(_ config.Config, b *store.Bucket, dir store.Dir, name string) error {
		url, err := dir.Upload(c.Context, b, name)
		if err == nil {
			fmt.Fprintf(c.App.Writer, "uploaded %s to %s\n", name, url)
		}
		return err
	})
}

func downloadSnapshots(c *cli.Context) error {
	return eachSnapshot(c, func(cfg config.Config, b *store.Bucket, dir store.Dir, name string) error {
		e, err := b.Download(c.Context, backup.KeyringOf(cfg), name, dir)
		if err != nil {
			return err
		}
		return printEntry(c.App.Writer, e)
	})
}

// eachSnapshot calls do for each snapshot that the arguments name.
func eachSnapshot(c *cli.Context, do func(config.Config, *store.Bucket, store.Dir, string) error) error {
	cfg, dir, err := snapshotDir(c)
	if err != nil {
		return err
	}
	if !c.Args().Present() {
		return errNoSnapshot
	}
	b, err := openBucket(c, cfg)
	if err != nil {
		return err
	}
	for _, name := range c.Args().Slice() {
		if err := do(cfg, b, dir, name); err != nil {
			return err
		}
	}
	return nil
}
