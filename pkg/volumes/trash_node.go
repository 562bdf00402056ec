package volumes

import (
	"context"
	"errors"
	"time"

	"github.com/containerd/log"
)

// measureTrashTimeout is how long a node measures its trash before it lists the rest without sizes.
const measureTrashTimeout = 5 * time.Second

// listTrash reports the entries of this node's trash, with their sizes.
func (t *task) listTrash(ctx context.Context, result *report) error {
	trash := t.storage().Trash()
	entries, err := trash.List()
	limited, cancel := context.WithTimeout(ctx, measureTrashTimeout)
	defer cancel()
	for _, e := range entries {
		d := Deleted{Entry: e, Bytes: -1}
		if u, err := measure(limited, trash.Path(e.ID)); err == nil {
			d.Bytes = u.bytes
		}
		result.Trash = append(result.Trash, d)
	}
	return err
}

// purge deletes the entries that the job names.
func (t *task) purge(ctx context.Context) error {
	var failed []error
	for _, id := range t.IDs {
		if err := t.storage().Trash().Purge(ctx, id); err != nil {
			failed = append(failed, err)
			continue
		}
		log.G(ctx).WithField("path", t.storage().Trash().Path(id)).Info("purged volume from the trash")
	}
	return errors.Join(failed...)
}
