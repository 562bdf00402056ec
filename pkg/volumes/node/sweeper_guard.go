package node

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

const (
	// expiryTimeout limits the question to one server.
	expiryTimeout = 5 * time.Second
	// refusalPause is the time before the sweeper asks about an entry again.
	refusalPause = time.Minute
)

// answerFor returns what the servers say about an entry at this moment. Replaced data needs no answer.
func (s *Sweeper) answerFor(ctx context.Context, e volumedir.Entry, now time.Time) volumedir.Answer {
	switch {
	case e.Reason != volumedir.DataReplaced && s.isAllowed(ctx, e, now):
		return volumedir.Allowed
	case s.back[e.ID]:
		return volumedir.Needed
	}
	return volumedir.Unconfirmed
}

// isAllowed asks whether an entry can go. It remembers refusals, but no permission.
func (s *Sweeper) isAllowed(ctx context.Context, e volumedir.Entry, now time.Time) bool {
	if s.CheckExpiry == nil {
		return true
	}
	last, wasRefused := s.refused[e.ID]
	if now.Sub(last) < refusalPause || s.timedOut {
		return false
	}
	err := s.CheckExpiry(ctx, e)
	if err == nil {
		s.recreated[e.ID] = false
		return true
	}
	if errors.Is(err, volumedir.ErrRecreated) {
		s.recreated[e.ID] = true
		delete(s.back, e.ID)
	}
	if errors.Is(err, volumedir.ErrDiverged) {
		err = errors.Join(err, s.trash.KeepDiverged(e))
		s.listed = time.Time{} // the next pass reads the changed entry
	}
	if errors.Is(err, volumedir.ErrLastOfDeleted) {
		err = errors.Join(err, s.keepAsDeleted(e, now))
	}
	if errors.Is(err, volumedir.ErrClaimIsBack) {
		s.back[e.ID] = true
	}
	s.refused[e.ID] = now
	// A dead machine costs a timeout for each entry, while the disk may be filling up.
	s.timedOut = errors.Is(err, context.DeadlineExceeded)
	stays := e.MayBeLastCopy() || s.back[e.ID] // also on a short disk
	if !wasRefused && stays {
		log.G(ctx).WithError(err).WithField("name", e.Claim).WithField("path", s.trash.Path(e.ID)).Warn("keeping volume in the trash, because it may be the last copy")
	}
	return false
}

// keepAsDeleted gives an entry the full time of a deleted claim.
func (s *Sweeper) keepAsDeleted(e volumedir.Entry, now time.Time) error {
	if err := s.trash.KeepAsDeleted(e); err != nil {
		return err
	}
	s.deleted[e.ID] = now
	s.listed = time.Time{} // the next pass reads the changed entry
	return nil
}

// AskExpiry returns nil if the first server that responds allows the deletion of an entry of the trash.
func (m Machine) AskExpiry(ctx context.Context, e volumedir.Entry) error {
	servers, err := m.Servers()
	failed := []error{errors.New("no server has confirmed a better copy"), err}
	e.Shape = e.Shape.Brief()
	for _, server := range servers {
		response, err := m.askExpiryOf(ctx, server, e)
		if err != nil {
			failed = append(failed, err)
			continue
		}
		if response.Allowed {
			return nil
		}
		if response.Diverged {
			return volumedir.ErrDiverged
		}
		if response.ClaimIsBack {
			return volumedir.ErrClaimIsBack
		}
		if response.Recreated {
			return volumedir.ErrRecreated
		}
		if response.LastOfDeleted {
			return volumedir.ErrLastOfDeleted
		}
		break
	}
	return errors.Join(failed...)
}

func (m Machine) askExpiryOf(ctx context.Context, server string, e volumedir.Entry) (response volumedir.Expiry, _ error) {
	client, err := m.connect(server)
	if err != nil {
		return response, err
	}
	ctx, cancel := context.WithTimeout(ctx, expiryTimeout)
	defer cancel()
	err = client.Call(ctx, http.MethodPost, volumedir.ExpiryPath, e, &response)
	return response, err
}
