package sites

import (
	"fmt"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// CheckWebsites reports host names for which the ACME server has issued no certificate, and
// certificates that were not renewed in time.
func CheckWebsites(e observe.Evidence) []issue.Issue {
	var found issue.Groups
	for _, c := range e.Cluster.Certificates {
		add := func(key string, f issue.Issue) { found.Add(key, ofCertificate(f, c.Host)) }
		if isOverdue(e, c) {
			f := overdueRenewal(e, c)
			add("overdue "+string(f.Level), f)
		}
		if c.Failure == nil || !c.UnusedSince.IsZero() {
			continue
		}
		next := []string{
			"kelp tries again at " + c.Failure.Retry.Format(time.RFC3339),
		}
		// One of the internal CA would take the place of a certificate that browsers still trust.
		if c.Server == "" {
			next[0] = suggest.Deleting(next[0]+"; to try now, delete the certificate of the internal CA", suggest.Command("kelp", "kubectl", "-n", routing.Namespace, "delete", "secret", c.Secret))
		}
		if !strings.Contains(c.Failure.Reason, "rateLimited") {
			next = append([]string{c.Failure.Advice(c.Host)}, next...)
		}
		if c.Server == "" {
			text := fmt.Sprintf("browsers reject https://%s, because it has only a certificate of the internal CA", c.Host)
			add(c.Failure.Reason, issue.NewProblem(issue.SubjectServices, text, c.Failure.Reason, next...))
		} else {
			add("renewal: "+c.Failure.Reason, issue.NewWarning(issue.SubjectServices, fmt.Sprintf("the certificate for %s was not renewed", c.Host), c.Failure.Reason, next...))
		}
	}
	return found.Issues()
}

// isOverdue reports whether a certificate is old, although no order has failed. kelp renews it when a third
// of its lifetime is left, or when the ACME server suggests it.
func isOverdue(e observe.Evidence, c objects.Certificate) bool {
	isNeeded := c.UnusedSince.IsZero() && !e.Config.Disabled(names.Gateway)
	return isNeeded && c.Failure == nil && !c.NotAfter.IsZero() && c.NotAfter.Sub(e.Now) < c.NotAfter.Sub(c.NotBefore)/5
}

func overdueRenewal(e observe.Evidence, c objects.Certificate) issue.Issue {
	cause := fmt.Sprintf("its last renewal was %s ago, and no attempt has ended since", duration.HumanDuration(e.Now.Sub(c.NotBefore)))
	next := "on the leader: " + suggest.ComponentStatus(names.GatewayCertificates)
	left := c.NotAfter.Sub(e.Now)
	if left < 0 {
		return issue.NewProblem(issue.SubjectServices, "the certificate for "+c.Host+" has expired", cause, next)
	}
	return issue.NewWarning(issue.SubjectServices, "the certificate for "+c.Host+" expires in "+duration.HumanDuration(left), cause, next)
}

// ofCertificate returns the issue of a certificate with its alert.
func ofCertificate(f issue.Issue, name string) issue.Issue {
	return f.On(issue.Cluster, objects.Name{Kind: "Certificate", Name: name}).Alerting(issue.SiteCertificate).Makes(issue.Degraded, "")
}
