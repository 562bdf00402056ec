package doctor

import (
	"cmp"
	"slices"

	"k8s.io/apimachinery/pkg/util/duration"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/node/floating"
)

// checkRisks lists what the loss of each running machine would take down: servers first, then those with
// the most volumes.
func checkRisks(e Evidence, f fleet) []Finding {
	spread := nodesOfWorkloads(e, f)
	names := sets.List(f.nodes.Difference(f.servers).Difference(f.down))
	slices.SortStableFunc(names, func(a, b string) int { return cmp.Compare(len(e.Failover.volumes[b]), len(e.Failover.volumes[a])) })
	var list []Finding
	var spare []string
	for _, name := range append(sets.List(f.servers.Difference(f.down)), names...) {
		if details := riskOf(e, f, name, spread); len(details) > 0 {
			list = append(list, Finding{Level: Note, Subject: subjectFailover, Text: "if " + name + " fails", Details: details})
		} else {
			spare = append(spare, name)
		}
	}
	list = firstMachines(list, "are single points of failure")
	if len(spare) > 0 && e.Failover.err == nil {
		list = append(list, good(subjectFailover, "no workload or volume depends on one of these machines alone: %s", firstNames(spare)))
	}
	if len(spread[gatewayWorkload]) > 1 && !slices.ContainsFunc(e.Floating, servesGateway) {
		list = append(list, Finding{
			Level: Note, Subject: subjectFailover, Text: "the gateway has no floating address: visitors who use the address of a failed machine get no response",
			Next: []string{"unless you have a load balancer, set network.loadBalancerAddresses"},
		})
	}
	return list
}

func servesGateway(s floating.Status) bool {
	return slices.Contains(s.Services, routing.Namespace+"/gateway")
}

// nodesOfWorkloads returns the running nodes on which each workload has a ready pod.
func nodesOfWorkloads(e Evidence, f fleet) map[string]sets.Set[string] {
	spread := map[string]sets.Set[string]{}
	for node, pods := range e.Failover.pods {
		for _, p := range pods {
			if spread[p.workload] == nil {
				spread[p.workload] = sets.New[string]()
			}
			if p.ready && !p.deleted && !f.down.Has(node) {
				spread[p.workload].Insert(node)
			}
		}
	}
	return spread
}

// riskOf describes what depends on one machine alone.
func riskOf(e Evidence, f fleet, name string, spread map[string]sets.Set[string]) (details []string) {
	noAPI := f.whyAPIStops(name)
	if noAPI != "" {
		details = append(details, "the API stops and no pod moves, because "+noAPI)
	}
	early := !e.Config.Failover.Disable && f.canFailOver(name)
	fates := namesByFate{}
	for _, p := range e.Failover.pods[name] {
		switch on := spread[p.workload]; {
		case len(on) > 1 || !on.Has(name):
		case noAPI != "":
			fates.add("all replicas are down until "+name+" returns", p.workload)
		case followsStandby(e, f, name, p):
			fates.add("all replicas are down for about 60s, and lose their last writes", p.workload)
		case p.until != "":
			fates.add("all replicas are down until "+p.until, p.workload)
		case p.early && early:
			fates.add("all replicas are down for about 30s", p.workload)
		default:
			fates.add("all replicas are down for about "+duration.HumanDuration(noticeTime+p.toleration), p.workload)
		}
	}
	for _, site := range e.Cluster.Sites[name] {
		fates.add("sites with a backend only there", site)
	}
	return slices.Concat(details, fates.lines(), backupAges(e, name))
}
