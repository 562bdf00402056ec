package primary

import (
	"context"
	"errors"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/volumes/internal/freezer"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// FenceNow holds the pods that may not run, without waiting for Run. A lease can have expired while kelp
// was dead, so this must precede the release of an interrupted backup.
func (s *Sources) FenceNow(ctx context.Context) {
	list, _ := s.list() // Run reports the error
	for _, one := range list {
		if !one.fence.permits() {
			_ = one.fence.enforce(ctx) // Run tries again
		}
	}
}

// liftOrphans ends the fences of an earlier process whose pairs are no longer on the disk. Like fence.lift,
// it kills their pods, because another node may have taken over.
func (s *Sources) liftOrphans() error {
	f := s.machine.freezer()
	holders, err := f.Holders(freezer.Fence)
	failed := []error{err}
	for _, h := range holders {
		s.mu.Lock()
		isKnown := s.all[h.ID] != nil
		s.mu.Unlock()
		if !isKnown && !atomicfile.Exists(s.machine.storage().PairDir(volumedir.Sending, h.ID)) {
			failed = append(failed, f.Kill(h))
		}
	}
	return errors.Join(failed...)
}
