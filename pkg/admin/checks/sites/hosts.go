package sites

import (
	"slices"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// hostNames has the host names of each site, by its ID.
type hostNames map[string][]string

// hostNamesIn also knows the names of the Ingresses that the gateway does not serve.
func hostNamesIn(c objects.Cluster) hostNames {
	all := hostNames{}
	for _, w := range c.Websites {
		for _, h := range w.Hosts {
			all.add(w.Report, h.Name)
		}
	}
	for i := range c.Ingresses {
		in := &c.Ingresses[i]
		for _, rule := range in.Spec.Rules {
			all.add(routing.Report{Kind: "Ingress", Namespace: in.Namespace, Name: in.Name}, rule.Host)
		}
	}
	return all
}

func (all hostNames) add(site routing.Report, host string) {
	id := ID(site)
	if host != "" && host != objects.AnyHost && !slices.Contains(all[id], host) {
		all[id] = append(all[id], host)
	}
}

// ofSite returns the finding with the first host name of a site before its text, and the name of the object
// as a detail. A site without a host name goes by the name of its object.
func (all hostNames) ofSite(f issue.Issue, r routing.Report) issue.Issue {
	f.About = nameOf(r)
	hosts := all[ID(r)]
	if len(hosts) == 0 {
		f.Text = f.About.String() + " " + f.Text
		return f
	}
	title := hosts[0]
	if len(hosts) > 1 {
		title += " (and " + issue.Count(len(hosts)-1, "other name") + ")"
	}
	f.Text = title + " " + f.Text
	f.Details = slices.Concat([]string{f.About.String()}, f.Details)
	return f
}
