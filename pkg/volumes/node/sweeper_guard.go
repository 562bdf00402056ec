package node

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

const (
	// expiryTimeout limits the question to one server.
	expiryTimeout = 5 * time.Second
	// answerLife is for how long an answer counts. The deletion of a large entry can take minutes.
	answerLife = 10 * time.Second
	// refusalPause is the time before the sweeper asks about an entry again.
	refusalPause = time.Minute
)

// inquiry is what the servers have said in one pass. No permission outlasts that pass.
type inquiry struct {
	fates    map[string]volumedir.Fate
	answered time.Time
	// failed is set if no server has responded. A dead machine costs a timeout, while the disk may be filling up.
	failed bool
}

// refusal is the last question that has not let an entry go.
type refusal struct {
	at time.Time
	// fate is zero unless a server has kept the entry. It applies until a server says otherwise.
	fate volumedir.Fate
}

// fateOf returns the fate of the first of some entries. If it must ask a server, it asks about all of them.
func (s *Sweeper) fateOf(ctx context.Context, entries []volumedir.Entry, now time.Time, diskIsFull bool) volumedir.Fate {
	e := entries[0]
	left := s.Keep() - s.age(e, now)
	if fate := copies.FateWithoutServer(e, left, false); fate.Why != volumedir.WhyNoServer {
		return fate
	}
	_, isAnswered := s.inquiry.fates[e.ID]
	isFresh := isAnswered && time.Since(s.inquiry.answered) < answerLife
	if !isFresh && !s.inquiry.failed && now.Sub(s.refusals[e.ID].at) >= refusalPause {
		s.inquire(ctx, entries[:min(len(entries), volumedir.MaxAsked)], now)
	}
	if fate := s.refusals[e.ID].fate; fate.Kind != "" {
		return fate
	}
	if fate, isAnswered := s.inquiry.fates[e.ID]; isAnswered {
		return fate
	}
	return copies.FateWithoutServer(e, left, diskIsFull && s.hasSuccessor(ctx, e))
}

// inquire asks a server about entries, and remembers its refusals.
func (s *Sweeper) inquire(ctx context.Context, entries []volumedir.Entry, now time.Time) {
	answer, err := s.Ask(ctx, s.questionAbout(entries, now))
	s.inquiry = inquiry{fates: answer.Fates, answered: time.Now(), failed: err != nil}
	if err != nil {
		log.G(ctx).WithError(err).Debug("failed to ask servers about the trash of volumes")
	}
	for _, e := range entries {
		fate, isAnswered := answer.Fates[e.ID]
		switch {
		case !isAnswered:
			s.refusals[e.ID] = refusal{at: now, fate: s.refusals[e.ID].fate}
		case fate.IsDispensable():
			delete(s.refusals, e.ID)
		default:
			s.keepEntry(ctx, e, fate, now)
		}
	}
}

func (s *Sweeper) questionAbout(entries []volumedir.Entry, now time.Time) volumedir.Question {
	question := volumedir.Question{KeepSeconds: int64(s.Keep().Seconds())}
	for _, e := range entries {
		question.Entries = append(question.Entries, volumedir.AgedEntry{Entry: e, AgeSeconds: int64(s.age(e, now).Seconds())})
	}
	return question
}

// keepEntry applies a fate that keeps an entry. If the change of the entry fails, the next answer repeats it.
func (s *Sweeper) keepEntry(ctx context.Context, e volumedir.Entry, fate volumedir.Fate, now time.Time) {
	entry := log.G(ctx).WithField("name", e.Claim).WithField("path", s.trash.Path(e.ID)).WithField("reason", fate.Why.Text())
	if s.refusals[e.ID].fate.Why != fate.Why {
		entry.Info("keeping volume in the trash")
	}
	s.refusals[e.ID] = refusal{at: now, fate: fate}
	var err error
	switch {
	case fate.IsFormerData(): // otherwise it would go at once if its new claim is deleted for a moment
		s.deleted[e.ID] = now
		err = s.trash.SetAge(e, 0)
	case fate.Why == volumedir.WhyDiverged:
		err = s.trash.KeepDiverged(e)
		s.listed = time.Time{} // the next pass reads the changed entry
	case fate.Why == volumedir.WhyLastOfDeleted:
		err = s.keepAsDeleted(e, now)
	}
	if err != nil {
		entry.WithError(err).Warn("failed to change entry of the trash")
	}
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

// AskServers returns the answer of the first server that responds.
func (m Machine) AskServers(ctx context.Context, q volumedir.Question) (volumedir.Answer, error) {
	for i, e := range q.Entries {
		q.Entries[i].Shape = e.Shape.Brief()
	}
	servers, err := m.Servers()
	failed := []error{errors.New("no server has answered"), err}
	for _, server := range servers {
		answer, err := m.askServer(ctx, server, q)
		if err == nil {
			return answer, nil
		}
		failed = append(failed, err)
	}
	return volumedir.Answer{}, errors.Join(failed...)
}

func (m Machine) askServer(ctx context.Context, server string, q volumedir.Question) (answer volumedir.Answer, _ error) {
	client, err := m.connect(server)
	if err != nil {
		return answer, err
	}
	ctx, cancel := context.WithTimeout(ctx, expiryTimeout)
	defer cancel()
	err = client.Call(ctx, http.MethodPost, volumedir.ExpiryPath, q, &answer)
	return answer, err
}
