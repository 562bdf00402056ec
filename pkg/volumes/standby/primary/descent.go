package primary

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// errDiverged reports a copy on the standby from which the volume is not known to descend.
var errDiverged = fmt.Errorf("%w: the standby can have writes that it lacks", errUnfit)

// history reads the history of the pair with an ID. Nothing caches it, because the disk can change. The
// snapshots that exist count as well: format 5 has recorded nothing else.
func (m Machine) history(id string) (standby.History, error) {
	// The snapshots are read first, because the file gets their names before they are deleted.
	snapshots, err := os.ReadDir(m.storage().Snapshots(volumedir.Sending, id))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return standby.History{}, err
	}
	var h standby.History
	if _, err := atomicfile.ReadJSON(m.storage().HistoryFile(id), &h); err != nil {
		if errors.As(err, new(*fs.PathError)) {
			return standby.History{}, err
		}
		h = standby.History{} // a damaged file proves nothing, and must not end the copies for ever
	}
	for _, snapshot := range snapshots {
		h.Offer(snapshot.Name())
	}
	return h, nil
}

// Histories returns the value of standby.Survey.Histories. It leaves out those that it cannot read.
func (s *Sources) Histories() (map[string]standby.History, error) {
	live, err := s.machine.storage().Pairs(volumedir.Sending)
	if err != nil {
		return nil, err
	}
	recorded, err := s.machine.storage().Histories()
	if err != nil {
		return nil, err
	}
	found := map[string]standby.History{}
	for _, id := range append(live, recorded...) {
		if h, err := s.machine.history(id); err == nil {
			found[id] = h
		}
	}
	return found, nil
}

// record writes the history with all snapshots that exist, and with a copy that the standby has, if the
// mark is not zero.
func (l *link) record(confirmed volumedir.Mark) error {
	h, err := l.machine.history(l.ID)
	if err != nil {
		return err
	}
	if !h.Covers(confirmed) {
		return errDiverged // the disk has gone back while kelp ran
	}
	if !l.isOnDisk() {
		return nil // a bare mount point must stay empty
	}
	h.Confirm(confirmed)
	file := l.machine.storage().HistoryFile(l.ID)
	if err := atomicfile.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		return err
	}
	return atomicfile.WriteJSON(file, h)
}

// follow makes the copy on the standby the one that the next stream replaces. If the volume does not
// descend from it, the standby must keep it first.
func (s *sender) follow(ctx context.Context, counts volumedir.Mark) error {
	h, err := s.machine.history(s.ID)
	if err != nil {
		return err
	}
	covered := h.Covers(counts)
	if covered && counts.Name == s.replaces.Name {
		return nil
	}
	if _, err := s.inspect(); err != nil {
		return err // an unmounted disk shows no history, which does not make the copy diverged
	}
	s.continues = false
	wasOffered := counts.Name != "" && counts.Name == s.offered
	if !covered || !wasOffered {
		s.result.Store(&result{err: s.last().err}) // the standby no longer has the copy that was current
	}
	if !covered {
		if err := s.askToKeep(ctx, counts); err != nil {
			return err
		}
		counts = volumedir.Mark{}
	}
	s.replaces = counts
	return nil
}

func (s *sender) askToKeep(ctx context.Context, diverged volumedir.Mark) error {
	if err := s.post(ctx, s.Standby, standby.KeepRequest, diverged, nil); err != nil {
		return fmt.Errorf("%w: %w", errDiverged, standbyError{s.Standby, err})
	}
	log.G(ctx).WithField("node", s.Standby).Warn("standby kept its copy, because it can have writes that the volume lacks")
	return nil
}

// nextMark returns the mark for a new snapshot. A run continues only after a copy of this process, so that
// two lives of one disk never count in the same run.
func (s *sender) nextMark() volumedir.Mark {
	if !s.continues {
		return volumedir.Mark{Name: volumedir.NewID(), Run: volumedir.NewID(), Number: 1}
	}
	return volumedir.Mark{Name: volumedir.NewID(), Run: s.replaces.Run, Number: s.replaces.Number + 1}
}
