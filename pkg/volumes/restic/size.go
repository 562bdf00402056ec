package restic

import (
	"context"
	"errors"
	"path/filepath"
)

// Growth returns the bytes that a backup of a directory would add to the repository. It reads the files that have
// changed, and writes nothing.
func (r Repository) Growth(ctx context.Context, dir string) (int64, error) {
	args := []string{"backup", "--json", "--host=kelp", "--dry-run", "--", filepath.Base(dir)}
	out, err := r.run(ctx, command{args: args, dir: filepath.Dir(dir), confined: dir, readOnly: true})
	if err != nil && !errors.Is(err, errIncomplete) {
		return 0, err
	}
	if out.summary.Type == "" {
		return 0, errors.New("restic backup reported no result")
	}
	return out.summary.Added, nil
}

// SizeOf returns the bytes that some snapshots take in the repository together.
func (r Repository) SizeOf(ctx context.Context, ids []string) (size int64, err error) {
	if len(ids) == 0 { // restic would count all snapshots
		return 0, nil
	}
	args := append([]string{"stats", "--json", noLock, "--mode=raw-data", "--"}, ids...)
	_, err = r.run(ctx, command{args: args, each: func(m message) { size = m.Stored }})
	if err == nil && size == 0 {
		err = errors.New("restic stats reported no result")
	}
	return size, err
}
