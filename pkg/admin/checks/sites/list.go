package sites

import (
	"slices"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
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
}

// List returns the sites that have verdicts, with the figures of the gateway.
func List(e observe.Evidence, verdicts issue.Verdicts) (list []Site) {
	websites := map[string]objects.Website{}
	for _, w := range e.Cluster.Websites {
		websites[ID(w.Report)] = w
	}
	for _, v := range verdicts.Of(issue.Site) {
		w := websites[v.ID()]
		seen := e.Traffic.Outcomes[v.ID()]
		s := Site{Kind: v.Kind, Namespace: v.Namespace, Name: v.Name, State: v.State, Hosts: w.Hosts, Errors: e.Traffic.Errors[v.ID()]}
		s.Requests = seen.Requests
		s.Failed = seen.Failed
		s.Backends, s.ReadyBackends = countBackends(e, w)
		for _, f := range v.Issues {
			if !slices.Contains(s.Problems, f.Cause) {
				s.Problems = append(s.Problems, f.Cause)
			}
		}
		list = append(list, s)
	}
	return list
}

func countBackends(e observe.Evidence, w objects.Website) (all, ready int) {
	for _, b := range w.Backends {
		for _, to := range b.Endpoints {
			all++
			if to.Ready && to.Port != 0 && !e.Traffic.Refused[to] {
				ready++
			}
		}
	}
	return all, ready
}
