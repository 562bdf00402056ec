package check

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"

	"github.com/kelp-project/kelp/pkg/gateway/check/gitops"
	"github.com/kelp-project/kelp/pkg/gateway/ingress"
	"github.com/kelp-project/kelp/pkg/gateway/traefik"
	"github.com/kelp-project/kelp/pkg/pki"
)

// certificates is what the files say about TLS Secrets. Their keys are NAMESPACE/NAME.
type certificates struct {
	names  map[string][]string // none if it has expired
	shared []string
}

func (c *cluster) certificates(now time.Time) certificates {
	found, ordered := certificates{map[string][]string{}, c.files.SharedCertificates()}, map[string][]string{}
	for _, o := range c.objects {
		switch prefix := o.GetNamespace() + "/"; o.GroupVersionKind().GroupKind().String() {
		case "Certificate.cert-manager.io":
			spec := o.Object["spec"]
			key := prefix + gitops.Text(spec, "secretName")
			ordered[key] = slices.Concat(ordered[key], as[[]string](gitops.Field(spec, "dnsNames")), []string{gitops.Text(spec, "commonName")})
		case "Secret":
			chain, err := pki.ParseChain(dataOf(o.Object)[corev1.TLSCertKey])
			if err != nil || len(chain) == 0 {
				continue
			}
			if found.names[prefix+o.GetName()] = nil; now.Before(chain[0].NotAfter) {
				found.names[prefix+o.GetName()] = append(chain[0].DNSNames, chain[0].Subject.CommonName)
			}
		}
	}
	maps.Copy(found.names, ordered)
	return found
}

// dataOf returns the content of a Secret.
func dataOf(secret map[string]any) map[string][]byte {
	data := map[string][]byte{}
	maps.Copy(data, as[map[string][]byte](secret["data"]))
	for key, text := range as[map[string]string](secret["stringData"]) {
		data[key] = []byte(text)
	}
	return data
}

// mayCover reports whether a Secret is valid for a host, or unknown.
func (c certificates) mayCover(secret, host string) bool {
	names, known := c.names[secret]
	_, domain, _ := strings.Cut(host, ".")
	return !known || slices.ContainsFunc(names, func(name string) bool {
		return strings.EqualFold(name, host) || strings.EqualFold(name, "*."+domain)
	})
}

// check reports the hosts of a route that do not get the certificate which the files intend.
func (c certificates) check(item *Item, checked ingress.Checked, o gitops.Object) {
	resolver := gitops.Text(o.Object, "spec", "tls", "certResolver") != "" || strings.Contains(strings.ToLower(textOf(o.GetAnnotations())), "router.tls.certresolver")
	for _, a := range checked.Route.Attachments {
		for _, host := range a.Hostnames {
			secrets := append(secretsFor(host, item.Namespace, checked.TLS), c.shared...)
			switch {
			case a.Listener != "https", slices.ContainsFunc(secrets, func(s string) bool { return c.mayCover(s, host) }):
			case resolver:
				item.add(false, "kelp has no certificate resolvers: "+traefik.UseACME)
			case len(secrets) > 0:
				item.add(false, fmt.Sprintf("%s gets an automatic certificate, because the one in the Secret %s has expired or is for other names", host, secrets[0]))
			}
		}
	}
}

func secretsFor(host, namespace string, entries []networkingv1.IngressTLS) (secrets []string) {
	_, domain, _ := strings.Cut(host, ".")
	for _, t := range entries {
		listed := len(t.Hosts) == 0 || slices.Contains(t.Hosts, host) || slices.Contains(t.Hosts, "*."+domain)
		if listed && t.SecretName != "" {
			secrets = append(secrets, namespace+"/"+t.SecretName)
		}
	}
	return secrets
}
