package registry

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/cluster/state"
)

// dir is the directory of the machines in the cluster state.
const dir = "machines"

func document(name string) string { return dir + "/" + name }

// ErrUnknown reports that the registry has no machine with a name.
var ErrUnknown = errors.New("the cluster has no machine with this name")

// Get returns a machine, or ErrUnknown.
func Get(ctx context.Context, s *state.Store, name string) (Machine, error) {
	m, err := state.Get[Machine](ctx, s, document(name))
	if err == nil && m.Name == "" {
		err = fmt.Errorf("%s: %w", name, ErrUnknown)
	}
	return m, err
}

// List returns all machines, sorted by name, with those that have left.
func List(ctx context.Context, s *state.Store) ([]Machine, error) {
	found, err := state.List[Machine](ctx, s, dir)
	return slices.SortedFunc(maps.Values(found), func(a, b Machine) int { return strings.Compare(a.Name, b.Name) }), err
}

// Update changes the record of a machine. It returns ErrUnknown if there is none, and errors of
// change unchanged.
func Update(ctx context.Context, s *state.Store, name string, change func(*Machine) error) error {
	return state.Update(ctx, s, document(name), func(m *Machine) error {
		if m.Name == "" {
			return fmt.Errorf("%s: %w", name, ErrUnknown)
		}
		return change(m)
	})
}

// Evict makes servers reject all certificates of a machine. Other machines can have its name and
// addresses.
func Evict(ctx context.Context, s *state.Store, name string, now time.Time) error {
	return Update(ctx, s, name, func(m *Machine) error {
		m.evict(now)
		return nil
	})
}

func (m *Machine) evict(now time.Time) {
	m.setState(Evicted, now)
	m.Configured, m.Assigned = Configured{}, Assigned{}
}

// MarkLeaving records that the Node of a machine was deleted.
func MarkLeaving(ctx context.Context, s *state.Store, name string, now time.Time) error {
	return Update(ctx, s, name, func(m *Machine) error {
		if m.State == Joined {
			m.setState(Leaving, now)
		}
		return nil
	})
}

// MarkJoined records that a machine in state Leaving has registered its Node again.
func MarkJoined(ctx context.Context, s *state.Store, name string, now time.Time) error {
	return Update(ctx, s, name, func(m *Machine) error {
		if m.State == Leaving {
			m.setState(Joined, now)
		}
		return nil
	})
}

// Remove deletes the record of a machine, if there is one. The machine can register again while its
// certificate is valid: to prevent that, evict it.
func Remove(ctx context.Context, s *state.Store, name string) error {
	return state.Delete(ctx, s, document(name))
}

func (m *Machine) setState(next State, now time.Time) {
	m.Silent = false
	if m.State != next {
		m.State, m.Since = next, now.UTC().Truncate(time.Second)
	}
}
