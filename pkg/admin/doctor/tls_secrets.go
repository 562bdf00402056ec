package doctor

import (
	"fmt"
	"slices"
	"strings"
	"time"

	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/kelp-project/kelp/pkg/admin/internal/objects"
)

// secretNotice is how long before its expiry a certificate of a user is reported. A short-lived one is
// reported in its last quarter: tools renew it when a third is left.
const secretNotice = 14 * 24 * time.Hour

// checkTLSSecrets reports the certificates of users that expire, or that are for other names.
func checkTLSSecrets(e Evidence) []Finding {
	var found groups
	for _, c := range e.Cluster.TLSSecrets {
		for _, f := range checkExpiry(c, e.Now) {
			found.add(c.Source, f)
		}
	}
	for i := range e.Cluster.Ingresses {
		for _, f := range checkTLSHosts(&e.Cluster.Ingresses[i], e.Cluster.TLSSecrets) {
			found.add(f.Cause, f)
		}
	}
	return found.findings()
}

func checkExpiry(c objects.SiteCertificate, now time.Time) []Finding {
	namespace, name, _ := strings.Cut(strings.TrimPrefix(c.Source, "Secret/"), "/")
	text := fmt.Sprintf("the certificate for %s in the Secret %s/%s ", firstNames(slices.Clone(c.Names)), namespace, name)
	const cause = "kelp does not renew the certificates in your Secrets"
	next := "replace it: " + command("kelp", "kubectl", "-n", namespace, "create", "secret", "tls", name, "--cert=tls.crt", "--key=tls.key", "--dry-run=client", "-o", "yaml") + " | kelp kubectl replace -f -"
	switch left := c.NotAfter.Sub(now); {
	case left < 0:
		return []Finding{problem(subjectServices, text+"expired "+duration.HumanDuration(-left)+" ago", cause, next)}
	case left < min(secretNotice, c.NotAfter.Sub(c.NotBefore)/4):
		return []Finding{warning(subjectServices, text+"expires in "+duration.HumanDuration(left), cause, next)}
	}
	return nil
}

func checkTLSHosts(in *networkingv1.Ingress, secrets []objects.SiteCertificate) (list []Finding) {
	for _, entry := range in.Spec.TLS {
		source := "Secret/" + in.Namespace + "/" + entry.SecretName
		i := slices.IndexFunc(secrets, func(c objects.SiteCertificate) bool { return c.Source == source })
		for _, host := range entry.Hosts {
			if i >= 0 && !secrets[i].Covers(host) {
				cause := fmt.Sprintf("the certificate in the Secret %s/%s is only for %s", in.Namespace, entry.SecretName, firstNames(slices.Clone(secrets[i].Names)))
				list = append(list, warning(subjectServices, fmt.Sprintf("Ingress %s/%s cannot use its certificate for %s", in.Namespace, in.Name, host), cause, describe("ingress", in)))
			}
		}
	}
	return list
}
