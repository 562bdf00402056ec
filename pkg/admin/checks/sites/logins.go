package sites

import (
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/admin/observe/references"
)

// checkLogins returns why a Service that decides about the requests of a site cannot answer.
func (x *backends) checkLogins(w objects.Website) (outages []issue.Issue) {
	const text = "cannot check the logins of its visitors"
	for _, link := range references.OfLogins(&x.Cluster, w) {
		s := x.services[link.To.Namespace+"/"+link.To.Name]
		if s != nil && isHeadless(s) { // its clients may connect to any port
			link.Part = ""
		}
		switch breaks := references.Follow(&x.Cluster, []references.Link{link}); {
		case len(breaks) > 0:
			f := issue.NewProblem(issue.SubjectServices, text, breaks[0].Fault, append(breaks[0].Advice, Describe(w.Report))...)
			f.Root = link.To.ID()
			outages = append(outages, f)
		case s != nil && observe.HasBackends(s) && !x.usesCustomSlices(s) && !x.Lacks("pods") && len(x.pods.ReadyPodsOf(s)) == 0:
			f := x.withoutEndpoints(s)
			f.Text = text
			outages = append(outages, f)
		}
	}
	return outages
}
