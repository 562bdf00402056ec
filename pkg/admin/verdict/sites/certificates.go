package sites

import (
	"fmt"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/finding"
	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/verdict/evidence"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// CheckWebsites reports host names for which the ACME server has issued no certificate.
func CheckWebsites(e evidence.Evidence) []finding.Finding {
	var found finding.Groups
	for _, c := range e.Cluster.Certificates {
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
			found.Add(c.Failure.Reason, finding.NewProblem(finding.SubjectServices, text, c.Failure.Reason, next...))
		} else {
			found.Add("renewal: "+c.Failure.Reason, finding.NewWarning(finding.SubjectServices, fmt.Sprintf("the certificate for %s was not renewed", c.Host), c.Failure.Reason, next...))
		}
	}
	return found.Findings()
}
