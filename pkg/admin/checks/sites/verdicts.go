package sites

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/admin/observe/references"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// faults are what is wrong with one site.
type faults struct {
	outages []issue.Issue // why requests fail now
	flaws   []issue.Issue // what else is wrong
	// absences are the outages for lack of an add-on. The doctor has one issue for each add-on instead.
	absences []issue.Issue
	// certificates are the faults of its certificates. Sites share them, so they are issues of their own.
	certificates []string
	// ofRequests is set if its backends are ready, and its visitors get errors.
	ofRequests bool
}

// Needs are the lists without which nothing proves that a site works.
var Needs = []observe.Source{"routes", "ingresses", "backends", "networkpolicies", "namespaces", "pods", "traffic"}

// findFaults returns the faults of each site.
func (x *backends) findFaults() map[objects.Name]*faults {
	e := x.Evidence
	sites := map[objects.Name]*faults{}
	site := func(r routing.Report) *faults {
		if sites[nameOf(r)] == nil {
			sites[nameOf(r)] = new(faults)
		}
		return sites[nameOf(r)]
	}
	for _, r := range e.Cluster.Routes {
		if !r.IsGateway() {
			s := site(routing.Report(r))
			outages, flaws := x.checkRoute(r)
			s.outages = append(s.outages, outages...)
			s.flaws = append(s.flaws, flaws...)
		}
	}
	for i := range e.Cluster.Ingresses {
		in := &e.Cluster.Ingresses[i]
		r := routing.Report{Kind: "Ingress", Namespace: in.Namespace, Name: in.Name}
		if cause, next := unservedIngress(e, in); cause != "" {
			s := site(r)
			s.outages = append(s.outages, x.hosts.ofSite(issue.NewProblem(issue.SubjectServices, "is not served", cause, next...), r))
		}
		for _, f := range append(checkTLSHosts(in, e.Cluster.TLSSecrets), checkAwaitedSecrets(e, in)...) {
			s := site(r)
			s.certificates = append(s.certificates, f.Cause)
		}
	}
	for _, w := range e.Cluster.Websites {
		x.describe(site(w.Report), w)
	}
	for _, d := range references.Dependents(&e.Cluster, e.Config) {
		if !observe.OverdueObject(e, d) {
			continue
		}
		r := routing.Report{Kind: d.Kind, Namespace: d.GetNamespace(), Name: d.GetName()}
		for _, b := range references.Follow(&e.Cluster, d.Links) {
			switch {
			case d.IsUnserved && d.Kind != references.Service:
				f := issue.NewProblem(issue.SubjectServices, "is not served", b.WithSettings(e.Config).Fault, "kelp doctor")
				s := site(r)
				s.absences = append(s.absences, x.hosts.ofSite(f, r))
			case sites[nameOf(r)] != nil:
				s := site(r)
				s.certificates = append(s.certificates, b.Fault)
			}
		}
	}

	return sites
}

// judgeSites adds the issues that the doctor prints to the groups, and returns the others.
func (x *backends) judgeSites(found *issue.Groups) (unprinted []issue.Issue) {
	sites := x.findFaults()
	order := func(a, b objects.Name) int {
		return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name), cmp.Compare(a.Kind, b.Kind))
	}
	for _, name := range slices.SortedFunc(maps.Keys(sites), order) {
		listed := issue.Has(issue.Site, name, issue.Ready)
		if hosts := x.hosts[name.ID()]; len(hosts) > 0 {
			listed.Title = hosts[0]
		}
		unprinted = append(unprinted, listed)
		for _, f := range sites[name].issues(name) {
			if f.Text == "" {
				unprinted = append(unprinted, f)
			} else {
				found.Add(causeKey(f), f)
			}
		}
	}
	return unprinted
}

func (s *faults) issues(name objects.Name) (list []issue.Issue) {
	outages := slices.Concat(s.outages, s.absences)
	for i, f := range outages {
		f = f.On(issue.Site, name).Alerting(issue.SiteDown).Makes(issue.Failing, "")
		f.Root = cmp.Or(f.Root, causeKey(f))
		if i > 0 && f.Text == outages[0].Text { // the alert names the site once
			f.Summary = printable.Line(f.Cause)
		}
		if s.ofRequests {
			f.Component = names.Gateway
		}
		if i >= len(s.outages) {
			f = f.Unprinted()
		}
		list = append(list, f)
	}
	flaws := s.flaws
	for _, cause := range s.certificates {
		flaws = append(flaws, issue.Issue{Cause: cause})
	}
	for _, f := range flaws {
		f.Summary = f.Cause
		list = append(list, f.On(issue.Site, name).Makes(issue.Degraded, ""))
	}
	return list
}

func (x *backends) describe(s *faults, w objects.Website) {
	_, ready := countBackends(x.Evidence, w)
	s.ofRequests = ready > 0 && x.Traffic.Outcomes[ID(w.Report)].SiteFails()
	outages, flaws := x.checkSite(w)
	unreached, partly := x.checkReachability(w)
	outages = append(unreached, outages...)
	flaws = append(flaws, partly...)
	if len(x.gateways) == 0 && !x.Lacks("pods") {
		f := issue.NewProblem(issue.SubjectServices, "cannot be reached", objects.NoGateway, gatewayPods)
		outages = append(outages, ofService(f.Follows(issue.GatewayDown, issue.PodsOf(routing.Namespace+"/"+names.Gateway)), routing.Namespace))
	}
	for _, f := range outages {
		s.outages = append(s.outages, x.hosts.ofSite(f, w.Report))
	}
	for _, f := range flaws {
		s.flaws = append(s.flaws, x.hosts.ofSite(f, w.Report))
	}
	for _, h := range w.Hosts {
		for _, f := range x.checkHost(h) {
			s.certificates = append(s.certificates, f.Text)
		}
	}
}

// checkHost returns the findings about the certificate of a host, and about one that it replaces.
func (x *backends) checkHost(h objects.Host) (list []issue.Issue) {
	automatic := !strings.HasPrefix(h.Certificate.Source, "Secret/")
	for _, c := range x.Cluster.TLSSecrets {
		replaced := automatic && c.Covers(h.Name)
		if replaced || c.Source == h.Certificate.Source {
			list = append(list, CheckExpiry(c, x.Now)...)
		}
	}
	certificates := x.certificates[h.Name]
	for i := range certificates {
		list = append(list, CheckWebsites(observe.Evidence{Cluster: objects.Cluster{Certificates: certificates[i : i+1]}})...)
	}
	return list
}
