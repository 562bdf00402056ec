package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

const (
	// settleTime is for how long the applications must work, and finalSettleTime the same with the new
	// gateway and DNS. A changed Corefile takes up to two minutes to reach its pods.
	settleTime, finalSettleTime = 30 * time.Second, 150 * time.Second
	// recoveryTime is what they get beyond their startup probes. If their pods may have restarted, they get
	// restartRecoveryTime, which is the kubelet's longest back-off.
	recoveryTime, restartRecoveryTime = 2 * time.Minute, 5 * time.Minute
	// maxStartTime keeps one tenant's probe from delaying the way back of all for longer.
	maxStartTime = time.Hour
	// rolloutTime is what kelp's own components get for each node.
	rolloutTime = time.Minute
	// maxRestarts ends a check that no leader lives to finish.
	maxRestarts = 5
)

// stage describes a check.
type stage struct {
	node          apis.UpgradeNode // gets the new pod
	settle        time.Duration
	awaitsRollout bool // kelp's own components must have the new version
	afterTakeBack bool // they are returning to the old one
}

type outcome int

const (
	looking outcome = iota
	working
	failing
)

func (v View) recoveryTime() time.Duration {
	if v.Spec.Drain || v.Spec.Action == apis.Reboot || v.Status.TakeBack != nil {
		return restartRecoveryTime
	}
	return recoveryTime
}

// openCheck returns the check that is in progress, or begins one. A new leader begins it again, because
// nobody has looked in between. So does one whose clock was set back.
func (v View) openCheck(s *apis.UpgradeStatus) *apis.GateCheck {
	s.Gate = cmp.Or(s.Gate, &apis.Gate{})
	old := s.Gate.Check
	if old != nil && !v.LeaderSince.After(old.Since.Time) && !v.Now.Before(old.Since.Time) {
		return old
	}
	s.Gate.Check = &apis.GateCheck{Since: metav1.NewTime(v.Now), Deadline: metav1.NewTime(v.Now.Add(v.recoveryTime()))}
	if old != nil {
		s.Gate.Check.Restarts = old.Restarts + 1
	}
	return s.Gate.Check
}

// check takes a step of the observation after a node. The gate's message says what it has seen.
func (v View) check(s *apis.UpgradeStatus, at stage) (result outcome) {
	c := v.openCheck(s)
	switch {
	case c.Restarts >= maxRestarts:
		s.Gate.Message = fmt.Sprintf("could not check the applications: the leader has changed or restarted %d times", c.Restarts)
		result = failing
	case v.Look != nil:
		result = v.judgeLook(s.Gate, at)
	}
	if result != looking {
		s.Gate.Check = nil
	}
	return result
}

// judgeLook first waits for the applications, then for a new pod, and then for both to last.
func (v View) judgeLook(g *apis.Gate, at stage) outcome {
	c := g.Check
	c.Probe = nil
	fault, startTime := v.Look.compare(g.Applications)
	// A rollout gets no time at the cost of a site that it is breaking.
	isHarmless := at.awaitsRollout && fault == ""
	rolloutGetsTime := at.afterTakeBack || isHarmless
	if v.Look.Rollout != "" && rolloutGetsTime {
		startTime = max(startTime, time.Duration(len(v.Nodes))*rolloutTime)
	}
	if at.awaitsRollout {
		fault = cmp.Or(fault, v.Look.Rollout)
	}
	if fault != "" {
		return v.judgeFault(g, fault, startTime)
	}
	endsFinalCheck := c.WellSince != nil && v.Now.Sub(c.WellSince.Time) >= finalSettleTime
	isProbeDue := c.WellSince == nil || endsFinalCheck
	if isProbeDue && v.needsProbe(at.node) {
		switch result, tried := v.Look.Probes[at.node.Name]; {
		case !tried:
			c.Probe = []string{at.node.Name}
			g.Message = "trying a new pod on " + at.node.Name
			return looking
		case result.Reach.Covers(cmp.Or(at.node.NewPod, apis.ReachDNS)):
		case v.Spec.Gated():
			c.Probe = []string{at.node.Name}
			return v.judgeFault(g, result.Fault, 0)
		default: // none was tried before, so it may never have worked
			g.Message = "all that worked before works so far, but " + result.Fault
			return failing
		}
	}
	c.WellSince = cmp.Or(c.WellSince, new(metav1.NewTime(v.Now)))
	if v.Now.Sub(c.WellSince.Time) < at.settle {
		// It names no result, because it stays while the status cannot be written.
		g.Message = "watching whether the applications keep working"
		return looking
	}
	g.Message = "all that worked before works"
	return working
}

func (v View) needsProbe(e apis.UpgradeNode) bool {
	return e.NewPod != apis.ReachNothing && slices.ContainsFunc(v.Nodes, func(n Node) bool { return n.Name == e.Name })
}

// judgeFault moves the deadline while a workload may still be starting, so that what depends on it gets its
// own time afterwards. One bad look after good ones is forgiven for a while.
func (v View) judgeFault(g *apis.Gate, fault string, startTime time.Duration) outcome {
	c := g.Check
	g.Message = printable.Shorten(printable.Line(fault), maxProblem)
	later := c.Since.Add(min(v.Now.Sub(c.Since.Time), startTime) + v.recoveryTime())
	if later.After(c.Deadline.Time) {
		c.Deadline = metav1.NewTime(later)
	}
	limit := c.Deadline.Time
	if c.WellSince != nil {
		limit = limit.Add(v.recoveryTime())
	}
	c.WellSince = nil
	if v.Now.After(limit) {
		return failing
	}
	return looking
}

// compare returns what has worked and does not now, and the longest time that one of those may take to start.
// What was deleted, scaled to zero or silenced meanwhile does not count.
func (l Look) compare(recorded []apis.Application) (fault string, startTime time.Duration) {
	if l.Missing != "" {
		return "could not check the applications: " + l.Missing, 0
	}
	before := map[string]apis.Application{}
	for _, a := range recorded {
		before[a.Key()] = a
	}
	faulty := map[string]bool{}
	for _, now := range l.Applications {
		was, worked := before[now.Key()]
		if text := now.worseThan(was); worked && text != "" {
			faulty[now.ID] = true
			fault = cmp.Or(fault, now.ID+" does not work: "+text)
			startTime = max(startTime, min(now.StartTime, maxStartTime))
		}
	}
	if len(faulty) > 1 {
		fault += fmt.Sprintf(" (and %d more)", len(faulty)-1)
	}
	return fault, startTime
}

// worseThan returns how an application is worse than before, or "".
func (s Seen) worseThan(was apis.Application) string {
	const success = 2
	switch class := s.Status / 100; {
	case was.Pods > 0 && s.Pods >= was.Pods: // it was scaled up
		return ""
	case s.Fault != "":
		return s.Fault
	case class != was.Status/100 && class != success:
		return fmt.Sprintf("%s answers %d instead of %d", s.URL, s.Status, was.Status)
	}
	return ""
}
