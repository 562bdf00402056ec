package sites

import (
	"fmt"
	"slices"
	"strings"
	"time"

	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
)

// secretNotice is how long before its expiry a certificate of a user is reported. A short-lived one is
// reported in its last quarter: tools renew it when a third is left.
const secretNotice = 14 * 24 * time.Hour

// CheckTLSSecrets reports the certificates of users that expire, or that are for other names.
func CheckTLSSecrets(e observe.Evidence) []issue.Issue {
	var found issue.Groups
	for _, c := range e.Cluster.TLSSecrets {
		for _, f := range CheckExpiry(c, e.Now) {
			found.Add(c.Source, ofCertificate(f, c.Source))
		}
	}
	for i := range e.Cluster.Ingresses {
		for _, f := range checkTLSHosts(&e.Cluster.Ingresses[i], e.Cluster.TLSSecrets) {
			found.Add(f.Cause, f)
		}
	}
	return found.Issues()
}

// CheckExpiry reports a certificate in a Secret that has expired or expires soon.
func CheckExpiry(c objects.SiteCertificate, now time.Time) []issue.Issue {
	namespace, name, _ := strings.Cut(strings.TrimPrefix(c.Source, "Secret/"), "/")
	text := fmt.Sprintf("the certificate for %s in the Secret %s/%s ", issue.FirstNames(slices.Clone(c.Names)), namespace, name)
	const cause = "kelp does not renew the certificates in your Secrets"
	next := "replace it: " + suggest.Command("kelp", "kubectl", "-n", namespace, "create", "secret", "tls", name, "--cert=tls.crt", "--key=tls.key", "--dry-run=client", "-o", "yaml") + " | kelp kubectl replace -f -"
	switch left := c.NotAfter.Sub(now); {
	case left < 0:
		return []issue.Issue{issue.NewProblem(issue.SubjectServices, text+"expired "+duration.HumanDuration(-left)+" ago", cause, next)}
	case left < min(secretNotice, c.NotAfter.Sub(c.NotBefore)/4):
		return []issue.Issue{issue.NewWarning(issue.SubjectServices, text+"expires in "+duration.HumanDuration(left), cause, next)}
	}
	return nil
}

func checkTLSHosts(in *networkingv1.Ingress, secrets []objects.SiteCertificate) (list []issue.Issue) {
	for _, entry := range in.Spec.TLS {
		source := "Secret/" + in.Namespace + "/" + entry.SecretName
		i := slices.IndexFunc(secrets, func(c objects.SiteCertificate) bool { return c.Source == source })
		for _, host := range entry.Hosts {
			if i >= 0 && !secrets[i].Covers(host) {
				cause := fmt.Sprintf("the certificate in the Secret %s/%s is only for %s", in.Namespace, entry.SecretName, issue.FirstNames(slices.Clone(secrets[i].Names)))
				list = append(list, issue.NewWarning(issue.SubjectServices, fmt.Sprintf("Ingress %s/%s cannot use its certificate for %s", in.Namespace, in.Name, host), cause, suggest.Describe("ingress", in)))
			}
		}
	}
	return list
}
