package replica

import (
	"context"
	"errors"
	"path/filepath"

	"github.com/kelp-project/kelp/pkg/volumes/internal/btrfs"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// CloneTo makes a writable snapshot of the copy of a pair, which must be the wanted one or descend from it. The
// pair stays open, so that its copy can still take over.
func (s *Store) CloneTo(ctx context.Context, id string, wanted volumedir.Mark, path string) error {
	r, err := s.open(id)
	if err != nil {
		return err
	}
	_, done := r.takeTurn(ctx)
	defer done()
	counts := r.state().Copy
	received := standby.History{Confirmed: []volumedir.Mark{counts}}
	if wanted.Name == "" || !received.Covers(wanted) {
		return errors.New("the standby copy lacks the last writes")
	}
	if err := r.checkReceived(counts.Name); err != nil {
		return err
	}
	return btrfs.WritableSnapshot(ctx, filepath.Join(r.inbox(), counts.Name), path)
}
