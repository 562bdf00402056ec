package node

import (
	"context"
	"time"

	"github.com/kelp-project/kelp/pkg/host/disks"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/disk"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// isWorthGivingUp reports whether the entries that may go would end the shortage, or free a percent of the disk. Old
// backups have the same rule. Otherwise the only copy of a claim would be lost, and the disk would be as full as before.
func (s *Sweeper) isWorthGivingUp(ctx context.Context, now time.Time) (bool, error) {
	bytes, inodes, err := disk.Deficit(s.trash.Dir())
	if err != nil {
		return false, err
	}
	isMeasuredShort := bytes > 0 || inodes > 0
	if !isMeasuredShort {
		return true, nil
	}
	var gain disks.Share
	for i, e := range s.entries {
		if !atomicfile.Exists(s.trash.Path(e.ID)) || !s.fateOf(ctx, s.entries[i:], now, true).Allows(true) {
			continue
		}
		size, err := s.sizeOf(ctx, e)
		if err != nil {
			return false, err
		}
		gain.Bytes += size.Bytes
		gain.Inodes += size.Inodes
		freesSpace := bytes > 0 && gain.Bytes >= bytes
		freesInodes := inodes > 0 && gain.Inodes >= inodes
		if freesSpace || freesInodes {
			return true, nil
		}
	}
	return false, nil
}

// sizeOf counts each entry only once, because its files do not change.
func (s *Sweeper) sizeOf(ctx context.Context, e volumedir.Entry) (disks.Share, error) {
	if size, isKnown := s.sizes[e.ID]; isKnown {
		return size, nil
	}
	size, err := disks.CountTree(ctx, s.trash.Path(e.ID))
	if err == nil {
		s.sizes[e.ID] = size
	}
	return size, err
}
