package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"strings"
	"time"

	human "k8s.io/apimachinery/pkg/util/duration"

	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/cluster/token"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/catalog"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/volumelist"
)

func scanVolumes(ctx context.Context, v volumeCall) error {
	at, err := v.location(ctx)
	if err != nil {
		return err
	}
	catalogs := catalog.New(v.config.Paths(), v.cluster.Documents, repository.NewStores(func(ctx context.Context) (repository.Bucket, error) {
		return store.VolumeBucket(ctx, v.config.S3, v.kube)
	}))
	t, _, err := token.ServerFromConfig(config.Config{TokenFile: v.cli.String("token-file")})
	if err != nil {
		return err
	}
	catalogs.Token = t.Secret
	found, err := catalogs.Scan(ctx, v.cluster, at)
	if err != nil {
		return fmt.Errorf("scan %s: %w", at.Path, err)
	}
	for _, b := range found.Added {
		v.printf("Found %s in %s, backed up at %s.", b.Repository.Claim, b.Set, b.Time.UTC().Format(time.RFC3339))
	}
	for _, e := range found.Unreadable {
		err = errors.Join(err, fmt.Errorf("read %s: %w", e.Record.Path(), e.Err))
	}
	if errors.Is(err, catalog.ErrLocked) {
		return hint.Wrap(err, "pass the last server token of the cluster that made them with --token-file")
	}
	if err == nil && len(found.Added) == 0 {
		v.printf("Found no new backups in %s/%s.", at.Path, repository.Folder)
	}
	return err
}

// location returns the directory or the folder in the first argument, or else the configured one.
func (v volumeCall) location(ctx context.Context) (volumes.Location, error) {
	if v.cli.NArg() == 0 {
		return store.OwnerOf(v.config).VolumeLocation(ctx, v.kube)
	}
	at, text := volumes.Location{Server: v.config.Node.Name}, v.cli.Args().First()
	u, remote, err := store.ParseURL(text)
	if remote {
		at.Path = store.S3Scheme + path.Join(u.Bucket, u.Folder)
		return at, err
	}
	if at.Path, err = filepath.Abs(text); err != nil {
		return at, err
	}
	if _, err := os.Stat(filepath.Join(at.Path, repository.Folder)); err != nil {
		return at, hint.Wrap(err, "name the directory of the snapshots, which contains the directory "+repository.Folder)
	}
	return at, nil
}

// noteRecoveries says from which copies the volumes have come after the restore of a snapshot.
func (v volumeCall) noteRecoveries(list []volumelist.Status) {
	for _, s := range list {
		if len(s.Recovered) > 0 {
			v.warn("note: " + s.Claim + " " + strings.Join(s.Recovered, "; "))
		}
	}
}

func checkedAgo(t time.Time) string {
	if t.IsZero() {
		return "never"
	}
	return human.HumanDuration(time.Since(t)) + " ago"
}
