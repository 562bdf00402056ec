package doctor

import (
	"fmt"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// checkWebsites reports host names for which the ACME server has issued no certificate.
func checkWebsites(e Evidence) []Finding {
	var found groups
	for _, c := range e.Cluster.Certificates {
		if c.Failure == nil || !c.UnusedSince.IsZero() {
			continue
		}
		next := []string{
			fmt.Sprintf("kelp tries again at %s; to try now: %s", c.Failure.Retry.Format(time.RFC3339), command("kelp", "kubectl", "-n", routing.Namespace, "delete", "secret", c.Secret)),
		}
		if !strings.Contains(c.Failure.Reason, "rateLimited") {
			next = append([]string{c.Failure.Advice(c.Host)}, next...)
		}
		if c.Server == "" {
			text := fmt.Sprintf("browsers reject https://%s, because it has only a certificate of the internal CA", c.Host)
			found.add(c.Failure.Reason, problem(subjectServices, text, c.Failure.Reason, next...))
		} else {
			found.add("renewal: "+c.Failure.Reason, warning(subjectServices, fmt.Sprintf("the certificate for %s was not renewed", c.Host), c.Failure.Reason, next...))
		}
	}
	return found.findings()
}
