package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/hint"
	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/volumes"
)

// setsTimeout is how long kelp snapshot verify waits for a datastore, which may be stopped.
const setsTimeout = 5 * time.Second

// volumesOf returns the number and size of the volumes in a snapshot.
func volumesOf(e store.Entry) string {
	switch v := e.Volumes; {
	case v == nil:
		return "-"
	case v.Lacking+v.NoRoom > 0:
		return fmt.Sprintf("%d of %d (%s)", v.Count, v.Count+v.Lacking+v.NoRoom, printable.Size(v.Bytes))
	case v.NotConsistent > 0:
		return fmt.Sprintf("%d (%s), %d not consistent", v.Count, printable.Size(v.Bytes), v.NotConsistent)
	default:
		return fmt.Sprintf("%d (%s)", v.Count, printable.Size(v.Bytes))
	}
}

// checkVolumesSaved returns an error if a snapshot that was to have all volumes lacks a consistent backup of some.
func checkVolumesSaved(e store.Entry) error {
	lacksSome := e.Volumes != nil && e.Volumes.Lacking+e.Volumes.NoRoom > 0
	switch {
	case e.VolumesFailed, lacksSome:
		return hint.Wrap(fmt.Errorf("snapshot %s was saved, but lacks volumes", e.Name), "kelp volume list shows the last backup of each volume")
	case e.LacksVolumes():
		return hint.Wrap(fmt.Errorf("snapshot %s was saved, but has backups of volumes that are not consistent", e.Name), "kelp volume list shows the cause for each volume")
	}
	return nil
}

// verifySnapshotVolumes checks the backups of volumes in some snapshots, or all backups if the command
// names no snapshot.
func verifySnapshotVolumes(c *cli.Context, cfg config.Config, snapshots []store.Entry) error {
	var wanted []string
	for _, e := range snapshots {
		if e.Volumes != nil && e.Volumes.Count > 0 {
			wanted = append(wanted, e.Volumes.Name)
		}
	}
	if c.Args().Present() && len(wanted) == 0 {
		return nil
	}
	documents := state.Open(cfg)
	defer documents.Close()
	client := volumes.NewClient(documents)
	limited, cancel := context.WithTimeout(c.Context, setsTimeout)
	defer cancel()
	sets, err := client.Sets(limited)
	switch {
	case err != nil && len(wanted) == 0:
		return nil
	case err != nil:
		return fmt.Errorf("verify backups of volumes: %w", explainTimeout(err))
	}
	missing := checkSetsExist(sets, wanted)
	if !c.Args().Present() {
		wanted = nil
	}
	results, err := client.Verify(c.Context, wanted, c.Bool("all-data"), progressTo(c.App.ErrWriter))
	for _, r := range results {
		if r.Problem != "" {
			err = errors.Join(err, fmt.Errorf("the backups of volume %s in %s are invalid: %s", r.Claim, r.Repository, r.Problem))
			continue
		}
		scope := " in their structure and a tenth of their data; --all-data reads all"
		if r.AllData {
			scope = ""
		}
		fmt.Fprintf(c.App.Writer, "the backups of volume %s in %s are valid%s\n", r.Claim, r.Repository, scope)
	}
	warnOfBackups(c, cfg, wanted...)
	return errors.Join(missing, err)
}

// checkSetsExist returns an error for each snapshot whose volumes the cluster does not know.
func checkSetsExist(sets []volumes.Set, names []string) error {
	var missing []error
	for _, name := range names {
		if !slices.ContainsFunc(sets, func(s volumes.Set) bool { return s.Name == name }) {
			missing = append(missing, fmt.Errorf("the volumes of %s were not verified: they were deleted, or kelp volume scan has not found them yet", name))
		}
	}
	return errors.Join(missing...)
}
