package leader

import (
	"context"
	"errors"

	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
)

// endOldPairs keeps the standby copies of the old directory from ever taking over. No pod has used the new
// directory yet.
func (m *mover) endOldPairs(ctx context.Context) error {
	if m.Lost && m.Source != m.Target {
		return m.c.Standbys.Depose(ctx, m.Source, m.Directory)
	}
	if m.Kept {
		return nil
	}
	all, err := m.c.Standbys.List(ctx)
	if err != nil {
		return err
	}
	for _, r := range all {
		if r.Primary != m.Source || r.Directory != m.Directory || r.State == standby.Ended {
			continue
		}
		err := m.c.Standbys.Set(ctx, r, standby.Ended, m.c.epoch.ID)
		if errors.Is(err, standby.ErrChanged) { // the primary has noticed the swap, and has freed it
			return m.endOldPairs(ctx)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// replacesData reports whether a person has chosen other data in place of that in the volume.
func (m *mover) replacesData() bool {
	return m.bringsData() && m.Source != "" && !m.Lost && !m.Kept && !m.IfMissing
}

// bringsData reports whether the transfer takes its data from another place than the directory of its claim.
func (m *mover) bringsData() bool {
	return m.op.Kind == operation.Restore || m.op.Kind == operation.Undelete || m.op.Kind == operation.Import
}
