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
	"github.com/kelp-project/kelp/pkg/admin/observe/references"
	"github.com/kelp-project/kelp/pkg/gateway/ingress"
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
		for _, f := range checkAwaitedSecrets(e, &e.Cluster.Ingresses[i]) {
			found.Add(f.Object, f)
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

// issueTime is how long cert-manager may take for a certificate.
const issueTime = 5 * time.Minute

// checkAwaitedSecrets reports the Secrets that cert-manager has not filled in time. The gateway reports the others, and
// the check of add-ons reports a cert-manager that is not installed.
func checkAwaitedSecrets(e observe.Evidence, in *networkingv1.Ingress) (list []issue.Issue) {
	if !ingress.AwaitsCertManager(in) || e.Lacks("routes") || e.Now.Sub(objects.LastWrite(in, false)) < issueTime {
		return nil
	}
	hasOwnCertificate := func(h objects.Host) bool { return h.Certificate.Source == "internal" || h.Certificate.Source == "acme" }
	usesOwn := slices.ContainsFunc(e.Cluster.Websites, func(w objects.Website) bool {
		return nameOf(w.Report) == objects.NameOf("Ingress", in) && slices.ContainsFunc(w.Hosts, hasOwnCertificate)
	})
	if !usesOwn || len(references.Follow(&e.Cluster, references.OfSiteAnnotations(in.Annotations))) > 0 {
		return nil
	}
	for _, entry := range in.Spec.TLS {
		source := "Secret/" + in.Namespace + "/" + entry.SecretName
		if entry.SecretName == "" || slices.ContainsFunc(e.Cluster.TLSSecrets, func(c objects.SiteCertificate) bool { return c.Source == source }) {
			continue
		}
		text := "Ingress " + in.Namespace + "/" + in.Name + " lacks its certificate, so the gateway uses a certificate of its own"
		cause := "cert-manager has put no valid certificate into the Secret " + in.Namespace + "/" + entry.SecretName
		f := issue.NewWarning(issue.SubjectServices, text, cause, "check the name of its issuer, and the Certificate: "+suggest.Kubectl(in, "describe", "certificates"))
		f.Silenced = e.IsSilenced(objects.NameOf("Ingress", in))
		list = append(list, ofCertificate(f, source))
	}
	return list
}
