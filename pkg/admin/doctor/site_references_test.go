package doctor

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
)

func TestSiteFailsWithoutItsLoginService(t *testing.T) {
	t.Parallel()
	for origin, want := range map[string]string{
		"http://absent.shop.svc.cluster.local": "Service shop/absent does not exist",
		"http://gitea.shop:9999":               "Service shop/gitea has no port 9999",
		"https://login.example.com":            "",
		"https://example.com":                  "",
	} {
		e := healthy()
		addGitea(&e)
		e.Cluster.Namespaces = append(e.Cluster.Namespaces, corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "shop"}})
		e.Cluster.Websites[0].Logins = []string{origin}
		site := sitesOf(e)[0]
		if strings.Join(site.Problems, "") != want || (site.State == issue.Failing) != (want != "") {
			t.Errorf("%s: got %+v", origin, site)
		}
	}
}

func TestSecretOfCertManagerHasATimeLimit(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		age     time.Duration
		secrets []objects.SiteCertificate
		warns   bool
	}{
		"it is new":     {time.Minute, nil, false},
		"it is missing": {time.Hour, nil, true},
		"it has come":   {time.Hour, []objects.SiteCertificate{{Source: "Secret/shop/tls", NotAfter: noon.AddDate(1, 0, 0)}}, false},
	} {
		e := healthy()
		addGitea(&e).pod(0).Labels["app.kubernetes.io/name"] = "cert-manager"
		in := decoded[networkingv1.Ingress](t, `{metadata: {namespace: shop, name: gitea, annotations: {cert-manager.io/issuer: typo}},
 spec: {tls: [{secretName: tls}]}, status: {loadBalancer: {ingress: [{ip: 10.0.0.9}]}}}`)
		in.CreationTimestamp = ago(c.age)
		e.Cluster.Ingresses = []networkingv1.Ingress{in}
		e.Cluster.Websites[0].Hosts[0].Certificate.Source = "internal"
		e.Cluster.TLSSecrets = c.secrets
		isNamed := strings.Contains(printed(t, Diagnose(e)), "Secret shop/tls")
		if surveyOf(e).Has(issue.SiteCertificate) != c.warns || isNamed != c.warns || (sitesOf(e)[0].State == issue.Degraded) != c.warns {
			t.Errorf("%s: got %+v", name, sitesOf(e))
		}
	}
}
