package replica

import (
	"context"
	"crypto/sha256"
	"encoding/base32"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// keep moves the copy with a name to the trash, if it is the one that counts. Then none counts, so nothing
// is promoted until the primary has sent the whole volume.
func (r *replica) keep(ctx context.Context, name string) error {
	ctx, done := r.takeTurn(ctx)
	defer done()
	state := r.state()
	if state.Closed {
		return errUnknown
	}
	if name != state.Snapshot {
		return nil // the request is repeated
	}
	if err := r.putDiverged(ctx); err != nil {
		return err
	}
	err := r.update(func(s *saved) bool {
		s.count(volumedir.Mark{}, time.Time{})
		return true
	})
	if err != nil {
		return err
	}
	return r.dropOthers(ctx)
}

// putDiverged gives the trash the copy that counts, as an entry that never expires.
func (r *replica) putDiverged(ctx context.Context) error {
	state := r.state()
	e := state.entry(volumedir.NodeLost)
	e.Diverged = true
	e.ID = entryID(r.id, state.Snapshot)
	return r.putInTrash(ctx, e)
}

// entryID returns the ID in the trash for a snapshot of a pair. It is a hash, so that a repetition finds the
// entry, and no primary can choose that of another volume.
func entryID(pair, snapshot string) string {
	hash := sha256.Sum256([]byte(pair + snapshot))
	return strings.ToLower(base32.StdEncoding.EncodeToString(hash[:]))[:len(pair)]
}
