package judge

import (
	"slices"
	"strings"
	"time"

	podutil "k8s.io/kubernetes/pkg/api/v1/pod"

	"github.com/kelp-project/kelp/pkg/admin/checks/backups"
	"github.com/kelp-project/kelp/pkg/admin/checks/sites"
	"github.com/kelp-project/kelp/pkg/admin/checks/workloads"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/health"
)

// revisitTime is how long it can take until the gateway has repeated a failed request on a new pod.
const revisitTime = 2 * time.Minute

// Survey returns the problems that need an alert, from the evidence of a server.
func Survey(e observe.Evidence) issue.Survey {
	list := All(e)
	s := issue.Survey{Checked: checkedCodes(e), SnapshotsOff: backups.Off(e), LastSnapshot: backups.LastSuccess(e), Unvisited: unvisited(e)}
	s.Problems, s.Reported = list.Alerts()
	s.Roots = list.Roots()
	for _, v := range list.Of(issue.Machine) {
		s.Nodes = append(s.Nodes, v.Name)
	}
	for _, v := range e.Volumes.List {
		if v.Lost && v.Operation != "" {
			s.Recovering = append(s.Recovering, v.Claim)
		}
	}
	s.Unanswered = sites.UnansweredServices(e, list)
	s.Hosts = hostsOf(e.Cluster.Websites)
	for _, p := range observe.ReadyGateways(e.Cluster) {
		s.Gateways = append(s.Gateways, p.Name)
	}
	return s
}

// hostsOf returns the value of Survey.Hosts.
func hostsOf(websites []objects.Website) map[string]string {
	hosts := map[string]string{}
	for _, w := range websites {
		for _, h := range w.Hosts {
			hosts[sites.ID(w.Report)] = strings.Replace(h.Name, "*", "www", 1)
			if !strings.Contains(h.Name, "*") {
				break
			}
		}
	}
	return hosts
}

// unvisited returns the value of Survey.Unvisited.
func unvisited(e observe.Evidence) map[string]time.Time {
	readySince := map[string]time.Time{}
	for i := range e.Cluster.Pods {
		p := &e.Cluster.Pods[i]
		if podutil.IsPodReady(p) {
			readySince[p.Namespace+"/"+p.Name] = podutil.GetPodReadyCondition(p.Status).LastTransitionTime.Time
		}
	}
	found := map[string]time.Time{}
	quiet := silencedIn(e.Cluster)
	for _, w := range e.Cluster.Websites {
		id := sites.ID(w.Report)
		seen := e.Traffic.Outcomes[id]
		if seen.ShowsSuccess() || quiet[id] || quiet[w.Namespace] {
			continue
		}
		times := []time.Time{{}}
		for _, b := range w.Backends {
			for _, to := range b.Endpoints {
				times = append(times, readySince[b.Namespace+"/"+to.Pod])
			}
		}
		newest := slices.MaxFunc(times, time.Time.Compare)
		age := e.Now.Sub(newest)
		failsToo := seen.Failed > 0 && seen.SinceFailure < age
		if failsToo || age < revisitTime {
			newest = time.Time{}
		}
		found[id] = newest
	}
	return found
}

// checkedCodes returns the codes for which the evidence is complete.
func checkedCodes(e observe.Evidence) []health.Code {
	codes := []health.Code{issue.APIUnavailable, issue.NoQuorum}
	if e.API.Fault() != "" {
		return codes
	}
	codes = append(codes, issue.CheckFailed)
	if !e.Lacks("snapshots") {
		codes = append(codes, health.SnapshotOverdue)
	}
	if e.Volumes.Err == "" {
		codes = append(codes, health.VolumeBackupFailed, issue.VolumeLost)
	}
	if !e.Lacks("nodes") && e.Machines.Err == "" {
		codes = append(codes, issue.NodeLost, issue.NodePressure, issue.AddressUnheld)
	}
	if e.Datastore.Err == "" {
		codes = append(codes, issue.EtcdMemberFailing)
	}
	if !e.Lacks(sites.Needs...) && e.Traffic.Silent == 0 {
		codes = append(codes, issue.SiteDown)
	}
	if !e.Lacks("certificates", "routes") { // TLS Secrets are read with the routes
		codes = append(codes, issue.SiteCertificate)
	}
	if !e.Lacks(workloads.Needs...) && !e.Lacks("nodes", "events", "namespaces") {
		codes = append(codes, issue.WorkloadDown, issue.WorkloadUnstable, issue.RolloutStuck, issue.JobFailed, issue.CronJobFailing)
	}
	if !e.Lacks("backends", "pods", "nodes", "routes") {
		codes = append(codes, issue.ServiceDown)
	}
	if len(e.Cluster.Errs) == 0 {
		codes = append(codes, issue.ClusterProblem)
	}
	if !e.Lacks("upgrades") {
		codes = append(codes, issue.UpgradeFailed)
	}
	return codes
}

// silenced has the namespaces and the sites whose owners want no alerts, by name and by ID.
type silenced map[string]bool

func silencedIn(c objects.Cluster) silenced {
	quiet := silenced{}
	for i := range c.Namespaces {
		quiet[c.Namespaces[i].Name] = objects.Silenced(&c.Namespaces[i])
	}
	for i := range c.Ingresses {
		in := &c.Ingresses[i]
		quiet[sites.ID(routing.Report{Kind: "Ingress", Namespace: in.Namespace, Name: in.Name})] = objects.Silenced(in)
	}
	for _, r := range c.SilencedRoutes {
		quiet[sites.ID(r)] = true
	}
	return quiet
}

func (s silenced) has(v issue.Verdict) bool { return s[v.Namespace] || s[v.ID()] }
