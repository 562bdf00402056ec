package namespace

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/kelp-project/kelp/pkg/backup/objects"
	"github.com/kelp-project/kelp/pkg/backup/store"
)

// Source is a snapshot that may contain a namespace.
type Source struct {
	Name string
	// Epoch and Revision order the states of a cluster, also if a clock was wrong.
	Epoch, Revision int64
	Created         time.Time
	// Ended is the end of the deletions that followed a snapshot of deleted objects. It is zero for other snapshots.
	Ended time.Time
	// Open calls use with the content of the snapshot.
	Open func(ctx context.Context, use func(*objects.Snapshot) error) error
}

func (s Source) precedesDeletion() bool { return !s.Ended.IsZero() }

// compareAges puts the newest first.
func compareAges(a, b Source) int {
	return cmp.Or(cmp.Compare(b.Epoch, a.Epoch), cmp.Compare(b.Revision, a.Revision))
}

// State is a namespace at one time, with the cluster-wide objects that it can need.
type State struct {
	Source
	Objects []objects.Object
	// Set is the name of the backups of volumes that belong to the snapshot, or "".
	Set string
	// IsGuessed is set if kelp has chosen the state, and no person.
	IsGuessed bool

	origins map[objects.Entry]string // the snapshots of the objects that come from earlier ones
}

// SnapshotOf returns the name of the snapshot from which an object comes.
func (s State) SnapshotOf(e objects.Entry) string { return cmp.Or(s.origins[e], s.Name) }

// ReadState returns what a snapshot has of a namespace.
func ReadState(ctx context.Context, s *objects.Snapshot, namespace string) (State, error) {
	all, err := s.Select(ctx, func(ref objects.Ref) bool { return mayNeed(namespace, ref) })
	source := Source{Epoch: s.Epoch.Number, Revision: s.Revision, Created: s.Created}
	return State{Source: source, Objects: all, Set: s.VolumeSet()}, err
}

// History is the states of one namespace in the snapshots of a cluster. It reads a snapshot only when it needs it.
type History struct {
	namespace string
	sources   []Source // the newest first
	read      func(context.Context, Source) (State, error)
	warn      func(error)
	warned    map[string]bool
}

// NewHistory returns the history of a namespace. It skips a snapshot that it cannot read, and calls warn with the reason.
func NewHistory(namespace string, sources []Source, warn func(error)) *History {
	read := func(ctx context.Context, from Source) (state State, err error) {
		err = from.Open(ctx, func(s *objects.Snapshot) error {
			state, err = ReadState(ctx, s, namespace)
			return err
		})
		return state, err
	}
	sorted := slices.SortedStableFunc(slices.Values(sources), compareAges)
	return &History{namespace: namespace, sources: sorted, read: read, warn: warn, warned: map[string]bool{}}
}

// each calls visit with the states in the wanted snapshots, the newest first, until it returns false.
func (h *History) each(ctx context.Context, wanted func(Source) bool, visit func(State) (more bool)) {
	for _, from := range h.sources {
		if ctx.Err() != nil || !wanted(from) || h.warned[from.Name] {
			continue
		}
		state, err := h.read(ctx, from)
		if err != nil {
			h.warned[from.Name] = true
			h.warn(fmt.Errorf("skipped snapshot %s, which can have a later state of the namespace: %w", from.Name, err))
			continue
		}
		state.Source = from
		if !visit(state) {
			return
		}
	}
}

// Named returns the state in the snapshot with a name, if a server has it. The name may have the extension of the file.
func (h *History) Named(ctx context.Context, name string) (state State, found bool, err error) {
	i := slices.IndexFunc(h.sources, func(s Source) bool { return s.Name == store.ObjectName(name) })
	if i < 0 {
		return State{}, false, nil
	}
	state, err = h.read(ctx, h.sources[i])
	state.Source = h.sources[i]
	return state, true, err
}
