package judge

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/checks/admission"
	"github.com/kelp-project/kelp/pkg/admin/checks/control"
	"github.com/kelp-project/kelp/pkg/admin/checks/network"
	"github.com/kelp-project/kelp/pkg/admin/checks/sites"
	"github.com/kelp-project/kelp/pkg/admin/checks/storage"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/admin/observe/references"
	"github.com/kelp-project/kelp/pkg/config"
)

const (
	// probeAge is how long the good result of a probe is used again.
	probeAge = 5 * time.Minute
	// socketsAge is shorter than the interval of the history, so that each minute has an observation.
	socketsAge = 50 * time.Second
	// probeTimeout is longer than the limits of the single requests of a probe.
	probeTimeout = 6 * time.Second
)

// probe is an expensive observation with its last result. A good result is used again for some time. Any
// other result is used once, so blame always rests on new evidence, and a repair is noticed at once.
type probe struct {
	observe observe.Probe
	maxAge  time.Duration
	// isBad reports whether the evidence shows a fault, after the last result was added to it.
	isBad func(observe.Evidence) bool

	mu       sync.Mutex
	add      func(*observe.Evidence) // nil without a result
	observed time.Time
}

// probes belong to the process, so that the alerts, the history and the metrics of a server share their
// results. A command starts without results, and sees what the doctor would see.
var probes = []*probe{
	{observe: observe.ProbeWrites, maxAge: probeAge, isBad: findsProblem(admission.Check, control.CheckControllers)},
	{observe: observe.ProbeDNS, maxAge: probeAge, isBad: func(e observe.Evidence) bool { return e.DNS.Err != "" }},
	{observe: observe.ProbeNodes, maxAge: probeAge, isBad: findsUnreachableNode},
	{observe: observe.ProbeStorage, maxAge: probeAge, isBad: findsProblem(storage.Check, storage.CheckLonghorn)},
	{observe: observe.ProbeImages, maxAge: probeAge, isBad: findsProblem(storage.CheckImages)},
	{observe: observe.ProbeKeys, maxAge: probeAge, isBad: lacksKeys},
	{observe: probeSockets, maxAge: socketsAge, isBad: sites.NeedsSockets},
}

// Collect gathers the evidence for All and Survey.
func Collect(ctx context.Context, cfg config.Config, scope observe.Scope) observe.Evidence {
	e := observe.CollectSummary(ctx, cfg, scope)
	if !e.Server || scope.OnlyMachines || e.API.Fault() != "" || len(e.Cluster.Errs) > 0 {
		return e // the verdicts say that something was not checked
	}
	e.Cluster.DropUnusedLease(e.Datastore.Kind)
	client, err := objects.Connect(cfg, true)
	if err != nil {
		e.ProbesErr = err.Error()
		return e
	}
	e = withProbes(ctx, e, client, probes)
	e.Cluster.History = ObserveChanges(ctx, e, client)
	return e
}

// withProbes returns the evidence with the result of each probe.
func withProbes(ctx context.Context, e observe.Evidence, client objects.Client, probes []*probe) observe.Evidence {
	results := make([]func(*observe.Evidence), len(probes))
	errs := make([]error, len(probes))
	var running sync.WaitGroup
	for i, p := range probes {
		running.Go(func() { results[i], errs[i] = p.result(ctx, e, client) })
	}
	running.Wait()
	for i, add := range results {
		if errs[i] != nil {
			e.ProbesErr = observe.RequestCause(errs[i].Error())
			continue
		}
		add(&e)
	}
	return e
}

// result returns the last result if it is recent and good, and otherwise a new one.
func (p *probe) result(ctx context.Context, e observe.Evidence, client objects.Client) (func(*observe.Evidence), error) {
	p.mu.Lock()
	add, age := p.add, e.Now.Sub(p.observed)
	p.mu.Unlock()
	if add != nil && age.Abs() < p.maxAge {
		withLast := e
		add(&withLast)
		if !p.isBad(withLast) {
			return add, nil
		}
	}
	limited, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	add, err := p.observe(limited, e, client)
	if err == nil {
		err = ctx.Err() // requests that the caller has cut short prove nothing
	}
	if err != nil {
		return nil, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.add = add
	p.observed = e.Now
	return add, nil
}

func probeSockets(ctx context.Context, e observe.Evidence, client objects.Client) (func(*observe.Evidence), error) {
	sockets := observe.ObserveSockets(ctx, e, client, sites.PodsOfJudgedServices(e))
	return func(e *observe.Evidence) { e.Sockets = sockets }, nil
}

func findsProblem(checks ...check) func(observe.Evidence) bool {
	return func(e observe.Evidence) bool {
		return slices.ContainsFunc(run(e, checks), func(f issue.Issue) bool { return f.Level == issue.Problem })
	}
}

func findsUnreachableNode(e observe.Evidence) bool {
	for _, err := range e.Cluster.Tunnels {
		if err != "" {
			return true
		}
	}
	return findsProblem(network.Check)(e)
}

// lacksKeys also reports an object that was not read, so that the first alert about a new pod has its cause.
func lacksKeys(e observe.Evidence) bool {
	for _, name := range references.Keyed(&e.Cluster) {
		if _, wasRead := e.Cluster.Keys[name]; !wasRead {
			return true
		}
	}
	needed := slices.DeleteFunc(references.ToKeys(&e.Cluster), func(l references.Link) bool { return l.Optional })
	return len(references.Follow(&e.Cluster, needed)) > 0
}
