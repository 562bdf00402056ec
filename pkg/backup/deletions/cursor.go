package deletions

import (
	"context"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

const (
	cursorFile = "cursor.json"
	// cursorRevisions is how many revisions pass between two writes of the cursor. A start after a crash reads them again.
	cursorRevisions = 1000
)

// cursor is the revision after which the next start looks for deletions.
type cursor struct {
	Epoch    string `json:"epoch"`
	Revision int64  `json:"revision"`
}

// start finds the revision at which the first watch begins. The revisions of another epoch say nothing about this data.
func (t *tracker) start(ctx context.Context) error {
	if t.started != 0 {
		return nil
	}
	epoch, err := fencing.Current(t.Paths)
	if err != nil {
		return err
	}
	current, err := t.history.current(ctx)
	if err != nil {
		return err
	}
	t.epoch, t.started, t.seen = epoch, max(current, 1), current
	var c cursor
	found, err := atomicfile.ReadJSON(t.shelf.path(cursorFile), &c)
	if err == nil && found && c.Epoch == epoch.ID {
		t.seen = min(c.Revision, current)
	}
	t.saveCursor(ctx)
	return nil
}

// saveCursor writes the revision before the oldest unfinished burst. With an outdated cursor, a start only reads more.
func (t *tracker) saveCursor(ctx context.Context) {
	if t.started == 0 {
		return
	}
	t.cursorChecked = t.seen
	c := cursor{Epoch: t.epoch.ID, Revision: t.seen}
	for _, n := range t.namespaces {
		if len(n.bursts) > 0 {
			c.Revision = min(c.Revision, n.bursts[0].base())
		}
	}
	err := atomicfile.MkdirAll(string(t.shelf.dir), 0o700)
	if err == nil {
		err = atomicfile.WriteJSON(t.shelf.path(cursorFile), c)
	}
	if err != nil {
		log.G(ctx).WithError(err).Debug("failed to record revision of deleted objects")
	}
}
