package outage

import (
	"cmp"
	"slices"

	"k8s.io/apimachinery/pkg/util/duration"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/node/floating"
)

// checkRisks lists what the loss of each running machine would take down: servers first, then those with
// the most volumes.
func checkRisks(e observe.Evidence, f fleet) []issue.Issue {
	spread := nodesOfWorkloads(e, f)
	names := sets.List(f.nodes.Difference(f.servers).Difference(f.Down))
	slices.SortStableFunc(names, func(a, b string) int { return cmp.Compare(len(e.Failover.Volumes[b]), len(e.Failover.Volumes[a])) })
	var list []issue.Issue
	var spare []string
	for _, name := range append(sets.List(f.servers.Difference(f.Down)), names...) {
		if details := riskOf(e, f, name, spread); len(details) > 0 {
			list = append(list, issue.Issue{Level: issue.Note, Subject: issue.SubjectFailover, Text: "if " + name + " fails", Details: details})
		} else {
			spare = append(spare, name)
		}
	}
	list = firstMachines(list, "are single points of failure")
	if len(spare) > 0 && e.Failover.Err == nil {
		list = append(list, issue.NewGood(issue.SubjectFailover, "no workload or volume depends on one of these machines alone: %s", issue.FirstNames(spare)))
	}
	if len(spread[observe.GatewayWorkload]) > 1 && !slices.ContainsFunc(e.Floating, servesGateway) {
		list = append(list, issue.Issue{
			Level: issue.Note, Subject: issue.SubjectFailover, Text: "the gateway has no floating address: visitors who use the address of a failed machine get no response",
			Next: []string{"unless you have a load balancer, set network.loadBalancerAddresses"},
		})
	}
	return list
}

func servesGateway(s floating.Status) bool {
	return slices.Contains(s.Services, routing.Namespace+"/gateway")
}

// nodesOfWorkloads returns the running nodes on which each workload has a ready pod.
func nodesOfWorkloads(e observe.Evidence, f fleet) map[string]sets.Set[string] {
	spread := map[string]sets.Set[string]{}
	for node, pods := range e.Failover.Pods {
		for _, p := range pods {
			if spread[p.Workload] == nil {
				spread[p.Workload] = sets.New[string]()
			}
			if p.Ready && !p.Deleted && !f.Down.Has(node) {
				spread[p.Workload].Insert(node)
			}
		}
	}
	return spread
}

// riskOf describes what depends on one machine alone.
func riskOf(e observe.Evidence, f fleet, name string, spread map[string]sets.Set[string]) (details []string) {
	noAPI := f.whyAPIStops(name)
	if noAPI != "" {
		details = append(details, "the API stops and no pod moves, because "+noAPI)
	}
	early := !e.Config.Failover.Disable && f.canFailOver(name)
	fates := namesByFate{}
	for _, p := range e.Failover.Pods[name] {
		switch on := spread[p.Workload]; {
		case len(on) > 1 || !on.Has(name):
		case noAPI != "":
			fates.add("all replicas are down until "+name+" returns", p.Workload)
		case followsStandby(e, f, name, p):
			fates.add("all replicas are down for about 60s, and lose their last writes", p.Workload)
		case p.Until != "":
			fates.add("all replicas are down until "+p.Until, p.Workload)
		case p.Early && early:
			fates.add("all replicas are down for about 30s", p.Workload)
		default:
			fates.add("all replicas are down for about "+duration.HumanDuration(noticeTime+p.Toleration), p.Workload)
		}
	}
	for _, site := range e.Cluster.Sites[name] {
		fates.add("sites with a backend only there", site)
	}
	return slices.Concat(details, fates.lines(), backupAges(e, name))
}
