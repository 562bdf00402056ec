package sites

import (
	"cmp"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/admin/observe/references"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// Site is an Ingress or a route that the gateway serves, or that nothing serves.
type Site struct {
	Kind      string         `json:"kind"`
	Namespace string         `json:"namespace"`
	Name      string         `json:"name"`
	State     issue.State    `json:"state"`
	Hosts     []objects.Host `json:"hosts,omitempty"`
	// Backends counts the endpoints of its Services.
	Backends      int                    `json:"backends"`
	ReadyBackends int                    `json:"readyBackends"`
	Errors        map[routing.Reason]int `json:"recentErrors,omitempty"`
	// Requests counts the recent ones, and Failed those of them that ended with 5xx, hung or redirected to themselves.
	Requests int      `json:"recentRequests,omitempty"`
	Failed   int      `json:"recentFailures,omitempty"`
	Problems []string `json:"problems,omitempty"`

	hostNames []string
	outages   []issue.Issue // why requests fail now
	flaws     []issue.Issue // what else is wrong
	// absences are the outages for lack of an add-on. The doctor has one finding for each add-on instead.
	absences []issue.Issue
	// certificates are the faults of its certificates. Sites share them, so they are findings of their own.
	certificates []string
}

// Needs are the lists without which nothing proves that a site works.
var Needs = []observe.Source{"routes", "ingresses", "backends", "networkpolicies", "namespaces", "pods"}

// Judge returns the sites, sorted by namespace and name.
func Judge(e observe.Evidence) (list []Site) {
	x := backendsOf(e)
	sites := map[string]*Site{}
	site := func(r routing.Report) *Site {
		if sites[ID(r)] == nil {
			sites[ID(r)] = &Site{Kind: r.Kind, Namespace: r.Namespace, Name: r.Name, hostNames: x.hosts[ID(r)]}
		}
		return sites[ID(r)]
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
		for _, f := range checkTLSHosts(in, e.Cluster.TLSSecrets) {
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
			case sites[ID(r)] != nil:
				s := site(r)
				s.certificates = append(s.certificates, b.Fault)
			}
		}
	}

	unchecked := e.Lacks(Needs...) || e.Traffic.Unknown()
	for _, s := range sites {
		s.conclude(unchecked)
		list = append(list, *s)
	}
	slices.SortFunc(list, func(a, b Site) int {
		return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name), cmp.Compare(a.Kind, b.Kind))
	})
	return list
}

// conclude sets the state and the problems from the findings.
func (s *Site) conclude(unchecked bool) {
	var causes []string
	for _, f := range slices.Concat(s.outages, s.absences, s.flaws) {
		causes = append(causes, f.Cause)
	}
	for _, cause := range append(causes, s.certificates...) {
		if !slices.Contains(s.Problems, cause) {
			s.Problems = append(s.Problems, cause)
		}
	}
	switch {
	case len(s.outages) > 0 || len(s.absences) > 0:
		s.State = issue.Failing
	case unchecked:
		s.State = issue.Unchecked
	case len(s.Problems) > 0:
		s.State = issue.Degraded
	default:
		s.State = issue.Ready
	}
}

// Verdict returns the site as an entry of the list of verdicts.
func (s Site) Verdict() issue.Verdict {
	v := issue.Verdict{Category: issue.Site, Kind: s.Kind, Namespace: s.Namespace, Name: s.Name, State: s.State, Hosts: s.hostNames}
	if s.State == issue.Failing {
		outages := slices.Concat(s.outages, s.absences)
		for i, f := range outages {
			outages[i].Root = cmp.Or(f.Root, causeKey(f))
			if i > 0 && f.Text == outages[0].Text { // the alert names the site once
				outages[i].Text = f.Cause
				outages[i].Cause = ""
			}
		}
		v.Findings = issue.Merge(issue.SiteDown, v.ID(), outages...)
	}
	return v
}

func (x *backends) describe(s *Site, w objects.Website) {
	s.Hosts = w.Hosts
	s.Errors = x.Traffic.Errors[ID(w.Report)]
	s.Requests = x.Traffic.Outcomes[ID(w.Report)].Requests
	s.Failed = x.Traffic.Outcomes[ID(w.Report)].Failed
	for _, b := range w.Backends {
		for _, to := range b.Endpoints {
			s.Backends++
			if to.Ready && to.Port != 0 && !x.Traffic.Refused[to] {
				s.ReadyBackends++
			}
		}
	}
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
