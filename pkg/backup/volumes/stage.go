package volumes

import (
	"context"
	"fmt"
	"path/filepath"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/volumedir"
)

// stage restores a backup beside a volume.
func (t *task) stage(ctx context.Context, at target) error {
	repo, _, err := t.open(ctx, at)
	if err != nil {
		return err
	}
	if err := t.checkDisk(at.Directory); err != nil {
		return err
	}
	staging := t.storage().Staging(at.Directory, t.Operation)
	dir, resumed, err := staging.Begin(ctx, repo.Program.RestoresChanges())
	if err != nil {
		return err
	}
	need := t.Backup.Used
	if !repo.Program.RestoresHoles() {
		need = max(need, t.Backup.Bytes)
	}
	if !resumed {
		if err := checkSpace(t.paths.LocalStorage, need); err != nil {
			return err
		}
	}
	if t.Preliminary && !repo.Program.RestoresChanges() {
		return nil
	}
	if err := repo.Restore(ctx, t.Backup.ID, dir, t.Backup.Sparse); err != nil {
		return err
	}
	if t.Preliminary {
		return nil
	}
	if t.Backup.Sparse && (resumed || !repo.Program.RestoresHoles()) {
		if err := punchHoles(ctx, dir); err != nil {
			return err
		}
	}
	return staging.Complete()
}

// checkDisk returns an error if the disk of the volumes seems not to be mounted.
func (t *task) checkDisk(name string) error {
	marked := atomicfile.Exists(volumedir.Marker(filepath.Join(t.paths.LocalStorage, name)))
	if t.Overrule || marked || !atomicfile.Exists(t.paths.LocalStorage) {
		return nil
	}
	if err := t.storage().CheckDisk(); err != nil {
		return fmt.Errorf("%w; if the disk is lost, run kelp volume restore for one of its claims", err)
	}
	return nil
}
