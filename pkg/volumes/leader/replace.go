package leader

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// The steps up to the swap can wait for days. So each of them looks at the directory again.

// unmountTimeout is how long a volume can stay mounted after its pods were deleted.
const unmountTimeout = 5 * time.Minute

func (m *mover) inspect(ctx context.Context) error {
	if err := m.inspectTarget(ctx); err != nil {
		return err
	}
	if m.Kept {
		return nil
	}
	// A node of format 3 lacks this job. It has no trash and compares no copies, which must be known
	// before the pods stop.
	if _, err := m.on(ctx, m.Target, job.Users); err != nil {
		return err
	}
	if m.Source == m.Target {
		return nil
	}
	return m.ifThere(ctx, m.Source, job.Users)
}

// inspectTarget sets the path on the target, and whether a directory there is kept.
func (m *mover) inspectTarget(ctx context.Context) error {
	r, err := m.on(ctx, m.Target, job.Inspect)
	if err != nil {
		return err
	}
	v := r.Volume
	if filepath.Clean(v.Path) != v.Path || !filepath.IsAbs(v.Path) || filepath.Base(v.Path) != m.Directory {
		return job.Failf("node %s returned the invalid path %q", m.Target, v.Path)
	}
	m.Path = v.Path
	if !m.KeepsExisting(time.Now()) {
		return nil
	}
	return m.keep(v)
}

// keep ends the replacement if the directory is there.
func (m *mover) keep(v volumedir.Volume) error {
	if v.State == volumedir.Replaced {
		return job.Failf("%s: mount its disk, or %w", job.Reason(v.Problem()), operation.ErrForeign)
	}
	m.Kept = v.State == volumedir.Present
	return nil
}

// stageData builds the new directory beside the volume on the target.
func (m *mover) stageData(ctx context.Context) error {
	switch m.op.Kind {
	case operation.Move:
		return m.pass(ctx, true)
	case operation.Undelete:
		m.c.show(ctx, m.op, "taking %s out of the trash of node %s", m.Entry, m.Target)
		_, err := m.on(ctx, m.Target, job.Undelete)
		return err
	}
	if err := m.inspectTarget(ctx); err != nil || m.Kept {
		return err
	}
	return m.restore(ctx)
}

// stop keeps new pods from the old directory, deletes those that use it, and waits until the node
// confirms that their containers have ended.
func (m *mover) stop(ctx context.Context) error {
	if m.KeepsExisting(time.Now()) {
		if err := m.inspectTarget(ctx); err != nil || m.Kept {
			return err
		}
	}
	m.c.show(ctx, m.op, "stopping the pods")
	if err := m.ifThere(ctx, m.Source, job.Hold); err != nil {
		return err
	}
	if err := m.deletePods(ctx, func(node string) bool { return node == m.Source }); err != nil {
		return err
	}
	return m.awaitUnused(ctx)
}

// awaitUnused waits until nothing has the old directory mounted. A pod's object can be gone while its
// processes still write: after a forced deletion, or without a grace period.
func (m *mover) awaitUnused(ctx context.Context) error {
	if m.Source == "" {
		return nil
	}
	for started := time.Now(); ; poll.Pause(ctx, m.c.Jobs.Pause/4) {
		r, err := m.on(ctx, m.Source, job.Users)
		switch {
		case errors.Is(err, job.ErrGone):
			return nil // no step touches its directory
		case err != nil || r.InUse == "":
			return err
		case time.Since(started) > unmountTimeout:
			return job.Failf("on node %s, %s", m.Source, job.Reason(r.InUse))
		}
		m.c.show(ctx, m.op, "waiting for node %s: %s", m.Source, job.Reason(r.InUse))
	}
}

// swap puts the new directory in the place of the volume. The node checks all conditions once more.
func (m *mover) swap(ctx context.Context) error {
	m.c.show(ctx, m.op, "swapping the directory on node %s", m.Target)
	r, err := m.on(ctx, m.Target, job.Swap)
	if err != nil || !r.Kept {
		return err
	}
	if err := m.keep(r.Volume); err != nil || m.Kept {
		return err
	}
	return fmt.Errorf("the directory on node %s has changed during the swap", m.Target)
}
