package alerts

import (
	"context"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/judge"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/health"
)

// Entry is an alert that is open, or has ended in the last hours.
type Entry struct {
	Code         health.Code
	Object, Node string
	Severity     health.Severity
	Cause        string
	// Text is the sentence that the webhook gets.
	Text           string
	Started, Ended time.Time
}

// Recent returns the alerts in the cluster state. Without a URL there are none.
func (s *Sender) Recent(ctx context.Context) (list []Entry, err error) {
	if !s.Enabled.On() {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, shareTimeout)
	defer cancel()
	stored, err := state.Get[ledger](ctx, s.Documents, document)
	for _, a := range stored {
		list = append(list, Entry{a.Code, a.Object, a.Node, a.Severity, a.Cause, a.sentence(), a.Started, a.Ended})
	}
	return list, err
}

// Collect returns the verdicts from which alerts follow, and gives them a pass with it. It also works without a URL.
func (s *Sender) Collect(ctx context.Context) judge.Result {
	began := time.Now()
	all := func(ctx context.Context, _ config.Config) observe.Machines { return s.askAll(ctx) }
	e := judge.Collect(ctx, observe.Evidence{Scope: observe.ForDaemon, Config: s.Machine.Backups()}, observe.Options{Machines: all})
	judged := judge.Assess(ctx, e)
	h := s.handoff.Load()
	if h != nil && ctx.Err() == nil {
		h.offer(observation{self: s.Config.Node.Name, machines: e.Machines, survey: surveyOf(judged)}, began)
	}
	return judged
}
