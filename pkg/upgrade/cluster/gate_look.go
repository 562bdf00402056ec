package cluster

import (
	"context"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/internal/fanout"
)

const (
	// lookInterval is the pause between two looks.
	lookInterval = 5 * time.Second
	// glanceTimeout is how long a gate that is not enforced may delay the start.
	glanceTimeout = 10 * time.Second
)

// Gate observes the applications. Package admin/gate implements it.
type Gate interface {
	// Look judges all applications, and sends the requests that the options select.
	Look(ctx context.Context, opts LookOptions) Look
	// Probe starts a pod on a node, and deletes it again.
	Probe(ctx context.Context, owner apis.Upgrade, node string) Probe
}

// LookOptions say which requests a look sends, and where.
type LookOptions struct {
	Wanted func(apis.Application) bool
	// HasRecord is set if Wanted selects only requests that an earlier look has recorded.
	HasRecord bool
	// Node is the node whose gateway pod gets the requests. Without a node, several pods get them.
	Node string
	// TrialOf is set if the requests are for the new gateway of an upgrade. The look starts a pod for them.
	TrialOf *apis.Upgrade
}

// Look is the state of the applications at one moment.
type Look struct {
	// Missing is why the state is unknown, or "".
	Missing string
	// Applications omits the applications whose alerts are turned off, and the requests that were not sent.
	Applications []Seen
	// Rollout says which of kelp's own components does not yet run with the leader's version, or is "".
	// In a trial, that is only the trial's pod.
	Rollout string
	// IsTrial is set if a new gateway was waiting for its trial.
	IsTrial bool
	// Probes contains the results for the nodes that the check has named.
	Probes map[string]Probe
}

// Seen is the state of an application.
type Seen struct {
	apis.Application
	// Fault is why it does not work, or "". Unsteady is set if it works, but proves little by failing.
	Fault    string
	Unsteady bool
	// IsDown is set if the fault is a request that got no response, or a server error.
	IsDown bool
	// FailsForVisitors is set in a trial if the request also fails at the old gateway.
	FailsForVisitors bool
	// StartTime is how long the probes of a workload let its pods take.
	StartTime time.Duration
}

// Probe is the result of a new pod. Fault says why it got no further.
type Probe struct {
	Reach apis.PodReach
	Fault string
}

// look returns nil unless the status asks for a look, and one is due.
func (l *Controller) look(ctx context.Context, u apis.Upgrade) *Look {
	g := u.Status.Gate
	if g == nil && !u.Spec.Gated() && !u.Spec.Paused && !hasBegun(u.Status) {
		ctx, cancel := context.WithTimeout(ctx, glanceTimeout)
		defer cancel()
		return new(l.opts.Gate.Look(ctx, LookOptions{Wanted: func(apis.Application) bool { return true }}))
	}
	if g == nil || g.Check == nil || time.Since(l.looked) < lookInterval {
		return nil
	}
	look := l.opts.Gate.Look(ctx, optionsOfLook(u))
	look.Probes = map[string]Probe{}
	probe := func(ctx context.Context, node string) (Probe, error) { return l.opts.Gate.Probe(ctx, u, node), nil }
	for _, a := range fanout.Ask(ctx, g.Check.Probe, 0, probe) {
		look.Probes[a.Machine] = a.Value
	}
	l.looked = time.Now()
	return &look
}

// optionsOfLook returns the options for the next look of a check that is in progress.
func optionsOfLook(u apis.Upgrade) LookOptions {
	opts := LookOptions{Wanted: wantedRequests(*u.Status.Gate), Node: lastChanged(u.Status).Name}
	opts.HasRecord = hasRecord(*u.Status.Gate)
	if awaitsTrial(u.Spec, u.Status) {
		opts.TrialOf = &u
	}
	return opts
}

func hasRecord(g apis.Gate) bool { return g.Recorded || g.Check.WellSince != nil }

// wantedRequests selects the requests of the next look. Requests that failed before the start are not
// repeated, because they would make their site look broken.
func wantedRequests(g apis.Gate) func(apis.Application) bool {
	visit := g.Check.Visit
	isFirst := !hasRecord(g)
	failing := sets.New[string]()
	for _, f := range g.Check.Faults {
		failing.Insert(f.ID)
	}
	wanted := sets.New[string]()
	for _, a := range g.Applications {
		isSiteVisit := visit == apis.VisitSites && !a.IsConnection()
		if visit == apis.VisitAll || isSiteVisit || failing.Has(a.ID) {
			wanted.Insert(a.Key())
		}
	}
	return func(a apis.Application) bool { return isFirst || wanted.Has(a.Key()) }
}

// isObserved reports whether a gate that is not enforced still looks, after the end of its request.
func isObserved(u apis.Upgrade) bool {
	return u.Status.Phase == apis.Done && u.Status.Gate != nil && u.Status.Gate.Check != nil
}

// observe takes the next step of that observation.
func (l *Controller) observe(ctx context.Context, c clients, u apis.Upgrade, nodes []*corev1.Node) error {
	look := l.look(ctx, u)
	v := l.view(ctx, u, nodes, fencing.Epoch{})
	v.Look = look
	next := u.Status
	next.Gate = v.carriedStatus().Gate
	next.Gate.Passed = v.check(&next, v.stageOf(next)) == working
	if err := l.updateStatus(ctx, c, u, next); err != nil {
		return err
	}
	l.report(ctx, c, u, next)
	return nil
}

func gateMessage(s apis.UpgradeStatus) string {
	if s.Gate == nil {
		return ""
	}
	return s.Gate.Message
}
