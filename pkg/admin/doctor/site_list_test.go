package doctor

import (
	"slices"
	"testing"

	networkingv1 "k8s.io/api/networking/v1"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
)

func checkOnlySite(t *testing.T, e observe.Evidence, state issue.State, problems ...string) {
	t.Helper()
	if got := sitesOf(e); len(got) != 1 || got[0].State != state || !slices.Equal(got[0].Problems, problems) {
		t.Errorf("got %+v, want one site that is %s with the problems %q", got, state, problems)
	}
}

func TestSiteFailsWithoutReadyGateway(t *testing.T) {
	t.Parallel()
	e := healthy()
	addSite(&e)
	checkOnlySite(t, e, issue.Ready)
	e.Cluster.Pods[1].Status.Conditions = nil
	checkOnlySite(t, e, issue.Failing, "no pod of the gateway is ready")
	e.Cluster.Pods, e.Cluster.Errs = nil, map[string]string{"pods": "forbidden"}
	checkOnlySite(t, e, issue.Unchecked)
}

// addSiteWithSecret adds a site at www.shop.test, and a Secret with a certificate for a name.
func addSiteWithSecret(e *observe.Evidence, secret, name string) {
	addSite(e)
	in := networkingv1.Ingress{ObjectMeta: e.Cluster.Services[0].ObjectMeta}
	in.Spec.TLS = []networkingv1.IngressTLS{{Hosts: []string{"www.shop.test"}, SecretName: "tls"}}
	in.Status.LoadBalancer.Ingress = []networkingv1.IngressLoadBalancerIngress{{IP: "10.0.0.9"}}
	e.Cluster.Ingresses = []networkingv1.Ingress{in}
	e.Cluster.TLSSecrets = []objects.SiteCertificate{{Source: "Secret/" + secret, Names: []string{name}, NotBefore: noon, NotAfter: noon.AddDate(1, 0, 0)}}
}

func TestSecretForWrongHostDegradesSite(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"shop.test", "*.test", "*.www.shop.test"} {
		cause := "the certificate in the Secret shop/tls is only for " + name
		fault{func(e *observe.Evidence) {
			addSiteWithSecret(e, "shop/tls", name)
			checkOnlySite(t, *e, issue.Degraded, cause)
		}, issue.Warning, []string{"Ingress shop/web cannot use its certificate for www.shop.test", cause, "describe ingress web"}}.check(t, name)
	}
	for name, secret := range map[string]string{"WWW.shop.test": "shop/tls", "*.shop.test": "shop/tls", "blog.test": "blog/tls"} {
		e := healthy()
		addSiteWithSecret(&e, secret, name)
		checkOnlySite(t, e, issue.Ready)
	}
}
