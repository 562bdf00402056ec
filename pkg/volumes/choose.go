package volumes

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

// originOf returns the first name of the volume of a repository.
func originOf(r repository.Record) string { return r.Shape.FirstName(r.Volume) }

// GoneWithServer reports whether a location is a directory of a server that has left the cluster.
func (c *Cluster) GoneWithServer(ctx context.Context, at Location) (bool, error) {
	if at.InBucket() {
		return false, nil
	}
	if m, err := registry.Get(ctx, c.Documents, at.Server); err == nil && m.Role == registry.Agent {
		return true, nil // an agent has its name now
	}
	return c.Gone(ctx, at.Server)
}

// choose returns the backup of a snapshot, or without a name the newest one whose server still exists.
func (c *Cluster) choose(ctx context.Context, backups []repository.Stored, snapshot string) (repository.Stored, error) {
	backups, lost := inSnapshot(backups, snapshot)
	for _, b := range backups {
		at := b.Repository.Location
		if gone, err := c.GoneWithServer(ctx, at); err != nil || !gone {
			return b, err
		}
		lost = fmt.Errorf("its backup is in %s on server %s, which %w", at.Path, at.Server, job.ErrGone)
	}
	return repository.Stored{}, lost
}

// inSnapshot returns the backups that belong to a snapshot, or all without a name. It returns an error if
// there are none, or if they are of several volumes.
func inSnapshot(backups []repository.Stored, snapshot string) ([]repository.Stored, error) {
	if len(backups) == 0 {
		return nil, errors.New("it has no backup")
	}
	if snapshot == "" {
		if err := checkOneVolume(backups); err != nil {
			return nil, err
		}
		return backups, nil
	}
	short := func(name string) string { name, _, _ = strings.Cut(name, ".snapshot"); return name }
	found := slices.DeleteFunc(slices.Clone(backups), func(b repository.Stored) bool { return short(b.Set) != short(snapshot) })
	if len(found) > 0 {
		return found, nil
	}
	if i := slices.IndexFunc(backups, func(b repository.Stored) bool { return strings.HasPrefix(b.Set, snapshot+"-") }); i >= 0 {
		return nil, fmt.Errorf("%s is only the beginning of a name: use a full one, such as %s", snapshot, backups[i].Set)
	}
	return nil, fmt.Errorf("snapshot %s has no backup of it: kelp volume list %s shows those that have one", snapshot, backups[0].Repository.Claim)
}

// checkOneVolume returns an error that offers the newest backup of each volume, if there are several.
func checkOneVolume(backups []repository.Stored) error {
	var choices []string
	seen := map[string]bool{}
	for _, b := range backups {
		if origin := originOf(b.Repository); !seen[origin] {
			seen[origin] = true
			choices = append(choices, fmt.Sprintf("--snapshot %s: %s of volume %s, backed up at %s",
				b.Set, printable.Size(b.Bytes), b.Repository.Volume, b.Time.UTC().Format(time.RFC3339)))
		}
	}
	if len(choices) == 1 {
		return nil
	}
	return fmt.Errorf("the name is ambiguous, because %d claims have had it; choose one:\n%s", len(choices), strings.Join(choices, "\n"))
}
