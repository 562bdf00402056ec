package restore

import (
	"context"
	"strings"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/host/datadir"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// swap replaces the datastore by the one that was built, and writes the record.
func swap(ctx context.Context, to Target, next fencing.Epoch, r Record) (_ Record, err error) {
	kind := to.Datastore.Kind()
	if r.Kept, err = to.Datastore.SwapTo(next); err != nil {
		return Record{}, err
	}
	if len(r.Kept) > 0 {
		log.G(ctx).WithField("path", strings.Join(r.Kept, " ")).WithField("name", kind).Info("restored snapshot, old data is in the backup directories")
	} else {
		log.G(ctx).WithField("name", kind).Info("restored snapshot")
	}
	if !r.Report.keepsInputs {
		for _, file := range []string{to.Paths.WorkingInputs, to.Paths.LastConfig} {
			if err := atomicfile.Remove(file); err != nil {
				return r, err
			}
		}
	}
	// The version file is about the data that was replaced, which can be that of a newer release.
	if datadir.Established(to.Paths) {
		if err := datadir.WriteVersion(to.Paths); err != nil {
			return r, err
		}
	}
	return r, atomicfile.WriteJSON(to.Paths.Restored, r)
}
