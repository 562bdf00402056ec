package doctor

import (
	"cmp"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/admin/internal/objects"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// SiteState says whether a site works.
type SiteState string

// The states of sites.
const (
	SiteReady    SiteState = "ready"
	SiteDegraded SiteState = "degraded" // it serves, but has problems
	SiteFailing  SiteState = "failing"  // some or all of its paths do not work
)

// Site is an Ingress or a route that the gateway serves, or that nothing serves.
type Site struct {
	Kind      string         `json:"kind"`
	Namespace string         `json:"namespace"`
	Name      string         `json:"name"`
	State     SiteState      `json:"state"`
	Hosts     []objects.Host `json:"hosts,omitempty"`
	// Backends counts the endpoints of its Services.
	Backends      int                    `json:"backends"`
	ReadyBackends int                    `json:"readyBackends"`
	Errors        map[routing.Reason]int `json:"recentErrors,omitempty"`
	Problems      []string               `json:"problems,omitempty"`
}

// fail adds a cause of failed requests, before the other problems.
func (s *Site) fail(cause string) {
	s.State, s.Problems = SiteFailing, slices.Insert(s.Problems, 0, cause)
}

func (s *Site) degrade(cause string) {
	if s.State == SiteReady {
		s.State = SiteDegraded
	}
	if !slices.Contains(s.Problems, cause) {
		s.Problems = append(s.Problems, cause)
	}
}

// listSites returns the sites, sorted by namespace and name.
func listSites(e Evidence) (list []Site) {
	x, sites := backendsOf(e), map[string]*Site{}
	site := func(r routing.Report) *Site {
		sites[siteID(r)] = cmp.Or(sites[siteID(r)], &Site{Kind: r.Kind, Namespace: r.Namespace, Name: r.Name, State: SiteReady})
		return sites[siteID(r)]
	}
	for _, w := range e.Cluster.Websites {
		x.describe(site(w.Report), w)
	}
	for _, r := range e.Cluster.Routes {
		if r.Failing && r.Kind != "Service" {
			site(routing.Report(r)).fail(strings.Join(r.Problems, "; "))
		}
	}
	for i := range e.Cluster.Ingresses {
		in := &e.Cluster.Ingresses[i]
		r := routing.Report{Kind: "Ingress", Namespace: in.Namespace, Name: in.Name}
		if cause, _ := unservedIngress(e, in); cause != "" {
			site(r).fail(cause)
		}
		for _, f := range checkTLSHosts(in, e.Cluster.TLSSecrets) {
			site(r).degrade(f.Cause)
		}
	}
	for _, s := range sites {
		list = append(list, *s)
	}
	slices.SortFunc(list, func(a, b Site) int {
		return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name), cmp.Compare(a.Kind, b.Kind))
	})
	return list
}

func (x *backends) describe(s *Site, w objects.Website) {
	s.Hosts, s.Errors = w.Hosts, x.Traffic.Errors[siteID(w.Report)]
	for _, b := range w.Backends {
		for _, to := range b.Endpoints {
			if s.Backends++; to.Ready && to.Port != 0 && !x.Traffic.Refused[to] {
				s.ReadyBackends++
			}
		}
	}
	outages, flaws := x.checkSite(w)
	for _, f := range outages {
		s.fail(f.Cause)
	}
	if len(x.gateways) == 0 && x.Cluster.Errs["pods"] == "" {
		s.fail(objects.NoGateway)
	}
	for _, f := range flaws {
		s.degrade(f.Cause)
	}
	for _, h := range w.Hosts {
		for _, f := range x.checkHost(h) {
			s.degrade(f.Text)
		}
	}
}

// checkHost returns the findings about the certificate of a host, and about one that it replaces.
func (x *backends) checkHost(h objects.Host) (list []Finding) {
	automatic := !strings.HasPrefix(h.Certificate.Source, "Secret/")
	for _, c := range x.Cluster.TLSSecrets {
		replaced := automatic && c.Covers(h.Name)
		if replaced || c.Source == h.Certificate.Source {
			list = append(list, checkExpiry(c, x.Now)...)
		}
	}
	for i, c := range x.Cluster.Certificates {
		if c.Host == h.Name {
			list = append(list, checkWebsites(Evidence{Cluster: objects.Cluster{Certificates: x.Cluster.Certificates[i : i+1]}})...)
		}
	}
	return list
}
