package cli

import (
	"context"
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/volumelist"
)

// warnOfSnapshot names the volumes that a new snapshot may not bring back.
func warnOfSnapshot(c *cli.Context, cfg config.Config, e store.Entry) {
	if e.Volumes != nil {
		warnOfBackups(c, cfg, e.Volumes.Name)
		warnOfHidden(c, cfg)
		warnOfOmissions(c, cfg, "")
	}
}

// warnOfBackups names the backups in some sets, or in all, that are not consistent.
func warnOfBackups(c *cli.Context, cfg config.Config, sets ...string) {
	warnOfVolumes(c, cfg, func(ctx context.Context, cluster *volumes.Cluster) ([]string, error) {
		return volumelist.For(cluster).Caveats(ctx, sets...)
	})
}

// warnOfHidden names those of some claims, or of all, of which an image hides a part.
func warnOfHidden(c *cli.Context, cfg config.Config, claims ...string) {
	warnOfVolumes(c, cfg, func(ctx context.Context, cluster *volumes.Cluster) ([]string, error) {
		return cluster.HiddenParts(ctx, claims...)
	})
}

// warnOfOmissions names the claims of a namespace, or of all, that kelp does not back up.
func warnOfOmissions(c *cli.Context, cfg config.Config, namespace string) int {
	return warnOfVolumes(c, cfg, func(ctx context.Context, cluster *volumes.Cluster) ([]string, error) {
		return volumelist.For(cluster).Omissions(ctx, namespace)
	})
}

// warnOfVolumes prints warnings, and returns how many it has found.
func warnOfVolumes(c *cli.Context, cfg config.Config, find func(context.Context, *volumes.Cluster) ([]string, error)) int {
	ctx, cancel := context.WithTimeout(c.Context, requestTimeout)
	defer cancel()
	var warnings []string
	cluster, err := volumes.Open(cfg)
	if err == nil {
		defer cluster.Close()
		warnings, err = find(ctx, cluster)
	}
	if err != nil {
		fmt.Fprintf(c.App.ErrWriter, "warning: failed to read the state of the volumes: %v\n", err)
	}
	for _, text := range warnings {
		fmt.Fprintln(c.App.ErrWriter, "warning: "+text)
	}
	return len(warnings)
}
