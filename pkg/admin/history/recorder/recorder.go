package recorder

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/alerts"
	"github.com/kelp-project/kelp/pkg/admin/history/period"
	"github.com/kelp-project/kelp/pkg/admin/history/record"
	"github.com/kelp-project/kelp/pkg/admin/history/recordfile"
	"github.com/kelp-project/kelp/pkg/admin/history/sample"
	"github.com/kelp-project/kelp/pkg/admin/history/timeline"
	"github.com/kelp-project/kelp/pkg/admin/history/trend"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/gateway/visits"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/host/disks"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/toggle"
	"github.com/kelp-project/kelp/pkg/supervisor"
)

const (
	// offset is how long after the end of a minute it is recorded, so that it has ended for all gateways.
	offset = 3 * time.Second
	// settleTime is the least time from the start of a term to its first observation.
	settleTime = 10 * time.Second
	// maxUnwritten limits the events of one write, and those that wait for the disk.
	maxUnwritten = 500
)

// Options are the parts of a server that a Recorder uses.
type Options struct {
	Config  func() config.Config
	Enabled *toggle.Switch
	Alerts  *alerts.Sender
	Tunnels observe.Tunnels
	Meter   *disks.Meter
	// Documents has the state of updates. It may be nil.
	Documents *state.Store
}

// Recorder is the history of a server.
type Recorder struct {
	Options
	file    *recordfile.File
	present atomic.Pointer[period.View] // nil unless this server records
	wasOff  atomic.Bool
	// viewing lets one view be built at a time, which limits their memory.
	viewing sync.Mutex
}

// New returns a recorder. It does not touch the disk.
func New(opts Options) *Recorder {
	return &Recorder{Options: opts, file: recordfile.In(opts.Config().Paths().History)}
}

// Component returns the component of the leader. It never fails, because nothing depends on the history.
func (r *Recorder) Component() supervisor.Component {
	return supervisor.Component{Name: names.History, After: []string{names.APIServer}, Run: r.run, Enabled: r.Enabled, OnDisable: func(context.Context) error {
		r.wasOff.Store(true)
		return nil
	}}
}

// term is what a server remembers while it is the leader.
type term struct {
	*Recorder
	began     time.Time
	sampler   sample.Sampler
	analyst   trend.Analyst
	timeline  *timeline.Timeline
	incidents *alerts.Incidents
	last      record.Minute // that a server has recorded
	unwritten []period.Event
	slow      map[string]string
	warnings  map[string]health.Problem // by disk
}

func (r *Recorder) run(ctx context.Context) error {
	defer r.close(ctx)
	defer health.Forget(ctx)
	defer r.present.Store(nil)
	t := &term{Recorder: r, began: time.Now(), incidents: r.Alerts.Incidents(), analyst: trend.Analyst{Source: r.readAll}}
	poll.Pause(ctx, settleTime)
	t.resume(ctx)
	poll.Pause(ctx, untilDue(time.Now()))
	// The long back-off leaves the time of the next pass to the clock, also after a failure.
	loop := poll.Loop{Backoff: poll.Backoff{Min: time.Hour, Max: time.Hour}, Warning: "failed to record history"}
	return loop.RunTimed(ctx, func(ctx context.Context) (time.Duration, error) {
		err := t.pass(ctx)
		return untilDue(time.Now()), err
	})
}

func untilDue(now time.Time) time.Duration {
	return now.Truncate(time.Minute).Add(time.Minute + offset).Sub(now)
}

// resume continues from what the last leader has recorded.
func (t *term) resume(ctx context.Context) {
	if ctx.Err() != nil {
		return
	}
	extracts, missing := t.readAll(ctx, record.Selection{Resume: true})
	t.timeline, t.last = timeline.Resume(extracts, len(missing) == 0, time.Now())
	e := period.Event{Time: t.began, Type: period.EventStart, Kind: period.KindNode, Name: t.Config().Node.Name, Severity: period.Info, Text: "kelp has started"}
	switch {
	case t.wasOff.Swap(false): // what has happened meanwhile stays unrecorded
		t.timeline, _ = timeline.Resume(nil, false, time.Now())
		t.last = record.MinuteOf(t.began) - 1
		e.Text = "records the history again"
	case len(extracts)+len(missing) > 1:
		e.Type = period.EventFailover
		e.Text = "has become the leader"
	}
	t.sampler.Resume(t.timeline.Marks(), t.last == 0 && len(missing) == 0)
	t.unwritten = []period.Event{e}
	t.resumeWarnings(ctx)
}

// pass records the minute that has just ended.
func (t *term) pass(ctx context.Context) error {
	minute := record.MinuteOf(time.Now()) - 1
	in := t.collect(ctx, min(max(t.last+1, minute+1-visits.Kept), minute), minute)
	in.Slow = t.slow
	if ctx.Err() != nil { // its failures say nothing about the cluster
		return nil
	}
	result := t.sampler.Take(in)
	events := t.timeline.Observe(result.Facts, result.Complete, in.Now)
	t.dateDeletions(ctx, events, in)
	t.unwritten = record.LimitEvents(slices.Concat(t.unwritten, events), maxUnwritten)
	incidents := t.incidents.Track(ctx, in.Result, result.Issues, result.States)
	err := t.write(ctx, recordfile.Batch{Samples: result.Samples, Incidents: incidents, Events: t.unwritten, Marks: t.timeline.Marks()})
	if err == nil {
		t.unwritten = nil
	}
	if len(result.Samples) == 0 {
		t.present.Store(new(result.Present))
		return err
	}
	if err == nil && in.Visits != nil && !in.Lacks("routes") { // otherwise the next pass asks for the missed minutes
		t.last = minute
	}
	if err != nil && result.Present.Now != nil {
		c := period.Concern{Severity: period.Warning, Text: timeline.Text("the history is not being recorded: " + err.Error())}
		result.Present.Now.Attention = append(result.Present.Now.Attention, c)
	}
	t.warn(ctx, result)
	t.present.Store(new(result.Present))
	return err
}
