package gate

import (
	"context"
	"fmt"
	"net"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/admin/finding"
	"github.com/kelp-project/kelp/pkg/admin/internal/objects"
	"github.com/kelp-project/kelp/pkg/admin/verdict"
	"github.com/kelp-project/kelp/pkg/admin/verdict/evidence"
	"github.com/kelp-project/kelp/pkg/admin/verdict/judge"
	"github.com/kelp-project/kelp/pkg/admin/verdict/sites"
	"github.com/kelp-project/kelp/pkg/admin/verdict/workloads"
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
func (g Gate) Look(ctx context.Context, wanted func(apis.Application) bool) cluster.Look {
	unapplied := g.Applied(ctx) // first, so that the evidence has what was applied
	e, err := evidence.CollectApplications(ctx, g.Config, evidence.APITimeout)
	if err != nil {
		return cluster.Look{Missing: err.Error()}
	}
	clients, err := g.Connect()
	if err != nil {
		return cluster.Look{Missing: err.Error()}
	}
	verdicts := judge.Applications(e)
	lost, err := unserved(ctx, clients.Metadata, verdicts)
	if err != nil {
		return cluster.Look{Missing: err.Error()}
	}
	look, visits := lookAt(e, verdicts)
	if unapplied != nil {
		look.Rollout = "the packaged components are not applied: " + unapplied.Error()
	}
	visits = slices.DeleteFunc(visits, func(v visit) bool { return !wanted(v.Application) })
	answers, err := g.visitAll(ctx, visits, gatewaysOf(e))
	if err != nil {
		return cluster.Look{Missing: err.Error()}
	}
	look.Applications = slices.Concat(answers, look.Applications, lost)
	if len(e.Cluster.Websites) > 0 && wanted(frontDoor) {
		look.Applications = append(look.Applications, g.knock(ctx))
	}
	return look
}

// lookAt returns what the verdicts say, and the requests that complete it.
func lookAt(e evidence.Evidence, all []verdict.Verdict) (look cluster.Look, visits []visit) {
	if look.Missing = whatIsMissing(e); look.Missing != "" {
		return look, nil
	}
	verdicts := map[string]verdict.Verdict{}
	for _, v := range all {
		isApplication := v.Category == verdict.Site || v.Category == verdict.Workload
		if isApplication && !v.Silenced {
			verdicts[v.ID()] = v
		}
	}
	if len(verdicts) > maxApplications {
		return cluster.Look{Missing: fmt.Sprintf("the gate takes at most %d sites and workloads", maxApplications)}, nil
	}
	unsteadyPods := map[string]bool{}
	for _, w := range workloads.Capacities(e) {
		if w.RollingOut && slices.ContainsFunc(w.Pods, workloads.IsPackaged) {
			look.Rollout = "the rollout of " + w.ID + " has not finished"
		}
		v, counts := verdicts[w.ID]
		isUnstable := slices.ContainsFunc(v.Findings, func(f finding.Finding) bool { return f.Code == verdict.WorkloadUnstable })
		for _, p := range w.Pods {
			unsteadyPods[p.Namespace+"/"+p.Name] = isUnstable || !counts
		}
		if counts {
			look.Applications = append(look.Applications, seeWorkload(w, v))
		}
	}
	websites := map[string]objects.Website{}
	for _, w := range e.Cluster.Websites {
		websites[sites.ID(w.Report)] = w
	}
	for _, s := range sites.Judge(e) {
		id := s.Verdict().ID()
		if _, counts := verdicts[id]; !counts {
			continue
		}
		seen := cluster.Seen{Application: apis.Application{ID: id}, Unsteady: usesAny(websites[id], unsteadyPods)}
		for _, outage := range finding.Problems(verdicts[id].Findings) {
			seen.Fault = outage.Cause
			seen.Unsteady = true
		}
		look.Applications = append(look.Applications, seen)
		visits = append(visits, visitsOf(seen, websites[id])...)
	}
	return look, visits
}

func whatIsMissing(e evidence.Evidence) string {
	for _, list := range slices.Concat(sites.Needs, workloads.Needs, []string{"nodes", "events"}) {
		if e.Lacks(list) {
			return fmt.Sprintf("cannot list %s: %s", list, e.Cluster.Errs[list])
		}
	}
	if e.Traffic.Unknown() {
		return "no pod of the gateway reports its requests: " + e.Traffic.Err
	}
	return ""
}

func seeWorkload(w workloads.Capacity, v verdict.Verdict) cluster.Seen {
	mayEnd := slices.ContainsFunc(w.Pods, func(p *corev1.Pod) bool { return p.Spec.RestartPolicy != corev1.RestartPolicyAlways })
	seen := cluster.Seen{
		Application: apis.Application{ID: w.ID, Pods: min(w.Serving, w.Wanted)}, Unsteady: v.State != verdict.Ready || mayEnd, StartTime: w.StartTime(),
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
