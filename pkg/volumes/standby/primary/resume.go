package primary

import (
	"context"
	"errors"
	"slices"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/volumes/internal/freezer"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
)

// The errors of Resume.
var (
	ErrNoPair    = errors.New("this machine has no such volume with a standby copy")
	ErrNotFrozen = errors.New("its pods are not frozen")
)

// Resume lets the frozen pods of a claim run without a lease, until the node has one again or learns of a
// promotion. It is for a command, and also works while kelp is stopped. Confirm can refuse.
func Resume(ctx context.Context, m Machine, claim string, confirm func(standby.Pair) error) error {
	list, err := New(m).list()
	if err != nil {
		return err
	}
	list = slices.DeleteFunc(list, func(s *source) bool { return s.Claim != claim })
	if len(list) == 0 {
		return ErrNoPair
	}
	list = slices.DeleteFunc(list, func(s *source) bool { return !s.lease.Bound() || !s.fence.findsFrozen() })
	if len(list) == 0 {
		return ErrNotFrozen
	}
	for _, s := range list {
		if err := confirm(s.Pair); err != nil {
			return err
		}
		if err := atomicfile.Write(s.file(resumedMarker), nil, 0o600); err != nil {
			return err
		}
		if err := s.fence.thaw(ctx); err != nil {
			return err
		}
	}
	return nil
}

// findsFrozen asks the kernel whether a pod of the volume is frozen.
func (f *fence) findsFrozen() bool {
	list, _ := f.pods() // one is enough
	return slices.ContainsFunc(list, func(p freezer.Pod) bool { return f.machine.freezer().CheckFrozen(p) == nil })
}
