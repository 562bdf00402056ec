package gate

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/admin/checks/sites"
	"github.com/kelp-project/kelp/pkg/admin/checks/workloads"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/judge"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/upgrade/cluster"
)

// maxApplications limits the sites and workloads, because one object of the API lists them.
const maxApplications = 2000

// Gate implements cluster.Gate on a server.
type Gate struct {
	Config  config.Config
	Connect func() (kubeclient.Set, error)
	// Dial reaches the pods of all nodes.
	Dial func(ctx context.Context, address string) (net.Conn, error)
	// Applied returns nil when this server has applied the packaged components of its version.
	Applied func(context.Context) error
}

// Look implements cluster.Gate.
func (g Gate) Look(ctx context.Context, opts cluster.LookOptions) cluster.Look {
	look, err := g.look(ctx, opts)
	if err != nil {
		return cluster.Look{Missing: err.Error(), IsTrial: look.IsTrial}
	}
	return look
}

func (g Gate) look(ctx context.Context, opts cluster.LookOptions) (look cluster.Look, _ error) {
	unapplied := g.Applied(ctx) // first, so that the evidence contains what was applied
	e := observe.Collect(ctx, observe.Evidence{Scope: observe.ForApplications, Config: g.Config}, observe.Options{})
	if e.API.Err != "" {
		return look, errors.New(e.API.Err)
	}
	clients, err := g.Connect()
	if err != nil {
		return look, err
	}
	revisions, err := listRoutes(ctx, clients.Metadata)
	if err != nil {
		return look, err
	}
	verdicts := judge.Of(e).Verdicts
	look, visits := lookAt(e, verdicts)
	if look.Missing != "" {
		return look, nil
	}
	if opts.TrialOf != nil { // the rollout follows the trial
		look.Rollout = ""
	}
	if unapplied != nil {
		look.Rollout = "the packaged components are not applied: " + unapplied.Error()
	}
	look.Applications = append(look.Applications, unserved(revisions, verdicts)...)
	visits = slices.DeleteFunc(visits, func(v visit) bool { return !v.isWanted(opts) })
	for i := range visits {
		visits[i].Revision = revisions[visits[i].ID]
	}
	if opts.TrialOf != nil {
		return g.tryNewGateway(ctx, e, *opts.TrialOf, look, visits)
	}
	answers, err := g.visitAll(ctx, visits, gatewaysOf(e, opts.Node))
	if err != nil {
		return look, err
	}
	ports := slices.DeleteFunc(portsOf(e, verdicts), func(p port) bool { return !opts.Wanted(p.Application) })
	look.Applications = slices.Concat(answers, look.Applications, connectAll(ctx, ports))
	return look, nil
}

// lookAt returns what the verdicts say, and the requests that complete it.
func lookAt(e observe.Evidence, all []issue.Verdict) (look cluster.Look, visits []visit) {
	if look.Missing = e.WhyLacks(slices.Concat(sites.Needs, workloads.Needs, []observe.Source{"nodes", "events"})...); look.Missing != "" {
		return look, nil
	}
	verdicts := map[string]issue.Verdict{}
	for _, v := range all {
		isApplication := v.Category == issue.Site || v.Category == issue.Workload
		if isApplication && !v.Silenced {
			verdicts[v.ID()] = v
		}
	}
	if len(verdicts) > maxApplications {
		return cluster.Look{Missing: fmt.Sprintf("the gate takes at most %d sites and workloads", maxApplications)}, nil
	}
	revisions := map[string]string{}
	for _, w := range workloads.List(e.Cluster) {
		revisions[w.Kind+"/"+w.Namespace+"/"+w.Name] = revisionOf(w.ObjectMeta)
	}
	for _, w := range workloads.Capacities(e) {
		if w.RollingOut && slices.ContainsFunc(w.Pods, workloads.IsPackaged) {
			look.Rollout = "the rollout of " + w.ID + " has not finished"
		}
		if v, counts := verdicts[w.ID]; counts {
			look.Applications = append(look.Applications, seeWorkload(w, v, revisions[w.ID]))
		}
	}
	unsteady := unsteadyPods(e, all)
	websites := map[string]objects.Website{}
	for _, w := range e.Cluster.Websites {
		websites[sites.ID(w.Report)] = w
	}
	parked := parkedServices(e)
	isParked := func(b objects.Backend) bool { return parked[b.Namespace+"/"+b.Service] }
	for _, v := range issue.Verdicts(all).Of(issue.Site) {
		id := v.ID()
		if _, counts := verdicts[id]; !counts || slices.ContainsFunc(websites[id].Backends, isParked) {
			continue
		}
		seen := cluster.Seen{Application: apis.Application{ID: id}, Unsteady: usesAny(websites[id], unsteady)}
		for _, outage := range (issue.Verdicts{v}).Alerts() {
			seen.Unsteady = true
			if showsOutage(e, id, websites[id]) {
				seen.Fault = outage.Summary
			}
		}
		look.Applications = append(look.Applications, seen)
		visits = append(visits, visitsOf(seen, websites[id])...)
	}
	return look, visits
}

// unsteadyPods returns the pods whose workload restarts often or sends no alerts, as NAMESPACE/NAME.
func unsteadyPods(e observe.Evidence, all []issue.Verdict) map[string]bool {
	steady := map[string]bool{}
	for _, v := range all {
		steady[v.ID()] = !v.Silenced && !v.Has(issue.WorkloadUnstable)
	}
	pods := map[string]bool{}
	for _, w := range workloads.Capacities(e) {
		for _, p := range w.Pods {
			pods[p.Namespace+"/"+p.Name] = !steady[w.ID]
		}
	}
	return pods
}

func seeWorkload(w workloads.Capacity, v issue.Verdict, revision string) cluster.Seen {
	mayEnd := slices.ContainsFunc(w.Pods, func(p *corev1.Pod) bool { return p.Spec.RestartPolicy != corev1.RestartPolicyAlways })
	seen := cluster.Seen{
		Application: apis.Application{ID: w.ID, Pods: min(w.Serving, w.Wanted)},
		Unsteady:    v.State != issue.Ready || mayEnd,
		StartTime:   w.StartTime(),
	}
	if !slices.ContainsFunc(w.Pods, workloads.IsPackaged) { // the upgrade itself changes kelp's own components
		seen.Revision = revision
	}
	if w.Serving < w.Wanted {
		seen.Fault = fmt.Sprintf("%d of %d pods are ready", w.Serving, w.Wanted)
	}
	return seen
}

func usesAny(w objects.Website, pods map[string]bool) bool {
	return slices.ContainsFunc(w.Backends, func(b objects.Backend) bool {
		return slices.ContainsFunc(b.Endpoints, func(to objects.Endpoint) bool { return pods[b.Namespace+"/"+to.Pod] })
	})
}
