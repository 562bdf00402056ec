package alerts

import (
	"context"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/containerd/log"
	"k8s.io/apimachinery/pkg/util/wait"

	"github.com/kelp-project/kelp/pkg/admin/history/period"
	"github.com/kelp-project/kelp/pkg/admin/judge"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/cluster/tunnel"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/latest"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/toggle"
	"github.com/kelp-project/kelp/pkg/internal/wakeup"
)

const (
	// document is the ledger in the cluster state.
	document = "alerts"
	// The pause between passes grows from 15 s to a minute with 1,000 nodes.
	interval, intervalPerNode = 15 * time.Second, 45 * time.Millisecond
	shareTimeout              = 3 * time.Second
	catchUpTimeout            = 12 * time.Second
	// wellFor is how long a pass vouches for the cluster, so that heartbeats end if the passes hang.
	wellFor = 3 * time.Minute
)

// The problems of the sender itself.
const (
	webhookFailed   health.Code = "webhook-failed"
	heartbeatFailed health.Code = "heartbeat-failed"
)

// Sender sends the alerts and heartbeats of a cluster.
type Sender struct {
	Config           config.Config
	Documents        *state.Store
	Tunnels          *tunnel.Hub
	Machine          Machine
	LeaderComponents []string
	Drill            bool           // a drill sends nothing
	Enabled          *toggle.Switch // Configure turns it on while there is a URL
	// History returns the view for the weekly report.
	History func(context.Context, period.Query) (period.View, error)

	settings  latest.Value[config.Alerts]
	wellUntil latest.Value[time.Time]
	handoff   atomic.Pointer[handoff] // nil unless it runs
}

// Configure sets the URLs and the format.
func (s *Sender) Configure(settings config.Alerts) {
	if s.Drill {
		return
	}
	s.settings.Set(settings)
	s.Enabled.Set(settings.Webhook != "" || settings.Heartbeat != "")
}

// Message says what is missing, if only the webhook or only the heartbeat is set.
func (s *Sender) Message() string {
	settings, _, _ := s.settings.Peek()
	switch {
	case settings.Heartbeat == "":
		return "without a heartbeat"
	case settings.Webhook == "":
		return "without a webhook"
	}
	return ""
}

// Run sends until ctx ends.
func (s *Sender) Run(ctx context.Context) error {
	defer health.Forget(ctx)
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() { _ = poll.Loop{Every: interval, Warning: "failed to send heartbeat"}.RunTimed(ctx, s.beat) }) // ends with ctx
	alerts, clock, out := ledger{}, newTimers(), outbox{}
	own := opinions{}
	unshared := unsharedFile{path: s.Config.Paths().UnsharedAlerts}
	unshared.load(ctx, alerts)
	var hook webhook
	var wasCurrent bool
	termBegan := time.Now()
	ofHistory := &handoff{offered: wakeup.New()}
	s.handoff.Store(ofHistory)
	defer s.handoff.Store(nil)
	return poll.Loop{Every: interval, Changed: ofHistory.offered, Warning: "failed to send alerts"}.RunTimed(ctx, func(ctx context.Context) (time.Duration, error) {
		v, acts := s.observe(ctx, ofHistory)
		known := maps.Clone(alerts)
		wasCurrent = s.catchUp(ctx, alerts, own, wasCurrent)
		if wasCurrent {
			unshared.remove(ctx)
		}
		clock.forgetChanged(known, alerts)
		if v.leader() == "" {
			termBegan = time.Now()
		}
		v.newTerm = time.Since(termBegan) < observe.SettleTime
		if !acts || ctx.Err() != nil {
			clock, out = newTimers(), outbox{}
			hook = webhook{}
			s.wellUntil.Set(time.Time{})
			health.Forget(ctx)
			return 0, nil
		}
		now := time.Now()
		before := maps.Clone(alerts)
		clock.advance(alerts, v, now)
		if v.isolated() {
			own.note(before, alerts)
		}
		hook.load(ctx, s.Documents)
		if v.well(alerts) && !hook.dead(now) {
			s.wellUntil.Set(now.Add(wellFor))
		} else {
			s.wellUntil.Set(time.Time{})
		}
		settings, _, _ := s.settings.Peek()
		_ = out.deliver(ctx, s.Config.Node.Name, newReceiver(settings), alerts, now) // tend returns its error
		unshared.save(ctx, alerts, own)
		s.share(ctx, document, alerts, own)
		err := s.tend(ctx, &hook, &out, alerts, now)
		warn(ctx, webhookFailed, err)
		s.revisit(ctx, alerts, v)
		return interval + time.Duration(len(v.survey.Nodes))*intervalPerNode, err
	})
}

// observe returns the current problems, unless another server sends.
func (s *Sender) observe(ctx context.Context, ofHistory *handoff) (_ view, acts bool) {
	if o, ok := ofHistory.take(time.Now()); ok {
		return newView(o, s.LeaderComponents), true
	}
	o := observation{self: s.Config.Node.Name, machines: s.askServers(ctx, askTimeout)}
	if !o.acts() { // it also acts if it cannot ask the others: two senders are better than none
		return view{}, false
	}
	withAgents := func(ctx context.Context, _ config.Config) observe.Machines {
		return o.machines.With(observe.AskAgents(ctx, s.Documents, s.Tunnels, askTimeout))
	}
	e := judge.Collect(ctx, observe.Evidence{Scope: observe.ForDaemon, Config: s.Machine.Backups()}, observe.Options{Machines: withAgents})
	o.machines = e.Machines
	o.survey = surveyOf(judge.Assess(ctx, e))
	return newView(o, s.LeaderComponents), true
}

// catchUp shares the ledger, and insists for a moment if that has worked until now. After a freeze, a server
// still takes itself for the leader, and would repeat alerts that another one has ended.
func (s *Sender) catchUp(ctx context.Context, alerts ledger, own opinions, insist bool) (isCurrent bool) {
	try := func(ctx context.Context) (bool, error) {
		isCurrent = s.share(ctx, document, alerts, own)
		return isCurrent || !insist, nil
	}
	_ = wait.PollUntilContextTimeout(ctx, time.Second, catchUpTimeout, true, try) // a server without a quorum sends, too
	return isCurrent
}

// share merges a ledger with its copy in the cluster state. It writes only if they differ.
func (s *Sender) share(ctx context.Context, document string, alerts ledger, own opinions) (succeeded bool) {
	ctx, cancel := context.WithTimeout(ctx, shareTimeout)
	defer cancel()
	stored, err := state.Get[ledger](ctx, s.Documents, document)
	if err == nil { // the read needs a quorum
		own.withdraw(alerts)
	}
	alerts.merge(stored, time.Now())
	if err == nil && !maps.Equal(alerts, stored) {
		err = state.Update(ctx, s.Documents, document, func(stored *ledger) error {
			alerts.merge(*stored, time.Now())
			*stored = alerts
			return nil
		})
	}
	if err != nil { // the datastore reports its own problems
		log.G(ctx).WithError(err).Debug("failed to share alerts with other servers")
	}
	return err == nil
}

// beat requests the heartbeat URL if the cluster is well, and returns the time until the next one.
func (s *Sender) beat(ctx context.Context) (next time.Duration, err error) {
	settings, _, _ := s.settings.Peek()
	until, _, _ := s.wellUntil.Peek()
	start := time.Now()
	switch {
	case settings.Heartbeat == "":
	case start.After(until):
		return interval / 3, nil
	default:
		err = request(ctx, settings.Heartbeat, message{})
		next = time.Minute - time.Since(start)
	}
	warn(ctx, heartbeatFailed, err)
	return next, err
}

func warn(ctx context.Context, code health.Code, err error) {
	if err != nil {
		err = health.Problem{Code: code, Severity: health.Warning, Cause: err.Error(), Remedy: "check the URL and its receiver, then run: kelp alert test"}
	}
	health.Report(ctx, code, err)
}
