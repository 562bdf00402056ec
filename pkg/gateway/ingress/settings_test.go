package ingress

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/yaml"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/config"
)

func filesOf(t *testing.T, manifests string) *Files {
	t.Helper()
	var f Files
	for decoder := yaml.NewYAMLToJSONDecoder(strings.NewReader(manifests)); ; {
		u := &unstructured.Unstructured{}
		err := decoder.Decode(&u.Object)
		if errors.Is(err, io.EOF) {
			return &f
		}
		if err := errors.Join(err, f.Add(u)); err != nil {
			t.Fatal(err)
		}
	}
}

func chartConfig(namespace, values string) string {
	return fmt.Sprintf("\n---\n{apiVersion: helm.cattle.io/v1, kind: HelmChartConfig, metadata: {name: traefik, namespace: %s}, spec: {valuesContent: %q}}\n", namespace, values)
}

func TestServicesOfOtherNamespacesNeedAPermission(t *testing.T) {
	inEdge := strings.NewReplacer("metadata: {", "metadata: {namespace: edge, ", "port: 80", "port: 80, namespace: default").Replace
	grant := func(changes ...string) string {
		return strings.NewReplacer(changes...).Replace(`---
{apiVersion: gateway.networking.k8s.io/v1beta1, kind: ReferenceGrant, metadata: {name: g},
 spec: {from: [{group: traefik.io, kind: IngressRoute, namespace: edge}], to: [{group: "", kind: Service, name: web}]}}`)
	}
	route := inEdge(ingressRoute("", "Host('a.test') -> web"))
	alias := func(name string) string {
		return inEdge(ingressWith("traefik", "") + "---\n{apiVersion: v1, kind: Service, metadata: {name: web}, spec: {type: ExternalName, externalName: " + name + "}}\n")
	}
	const allow, served, denied = "providers: {kubernetesCRD: {allowCrossNamespace: true}}", "GET / => web got", "GET / => status 503\nevent => gateway.allowCrossNamespace | ReferenceGrant in default"
	behaviors{
		"a grant":                       {route + grant(), served},
		"a grant for all Services":      {route + grant(", name: web", ""), served},
		"a grant for another Service":   {route + grant("web", "api"), denied},
		"a grant for another namespace": {route + grant("edge", "other"), denied},
		"a grant for another kind":      {route + grant("IngressRoute", "Middleware"), denied},
		"a grant of the route's owner":  {route + inEdge(grant()), denied},
		"the value of the chart":        {route + chartConfig("kube-system", allow), served},
		"values of the route's owner":   {route + chartConfig("edge", allow), denied},
		"an external name":              {alias("web.default.svc.cluster.local"), denied},
		"an external name with a grant": {alias("web.default.svc") + grant("traefik.io", "networking.k8s.io", "IngressRoute", "Ingress"), served},
		"an external name of itself":    {alias("web.edge.svc"), "GET / => status 503\nevent => has one, too"},
	}.run(t)
}

func TestOrderOfDefaultCertificates(t *testing.T) {
	t.Parallel()
	store := func(namespace, name string, year int) string {
		return fmt.Sprintf("\n---\n{apiVersion: traefik.io/v1alpha1, kind: TLSStore, metadata: {namespace: %s, name: %s, creationTimestamp: '%d-01-01T00:00:00Z'}, spec: {defaultCertificate: {secretName: tls}}}\n", namespace, name, year)
	}
	stores := store("new", "default", 2022) + store("old", "default", 2021) + store("older", "other", 2020)
	chart := chartConfig("kube-system", "tlsStore: {default: {defaultCertificate: {secretName: tls}}}")
	for _, c := range []struct{ setting, manifests, want, problem string }{
		{"", stores, "old", "name it default"},
		{"", stores + chart, "kube-system", ""},
		{"own/tls", stores + chart, "own", ""},
		{"default/tls", stores + "---\n{apiVersion: v1, kind: Secret, metadata: {name: tls}}", "old", "default/tls has no valid certificate"},
	} {
		f := filesOf(t, c.manifests)
		s := origins{config.Gateway{DefaultCertificate: c.setting}, f.chartConfigs, f.stores, f.traefikObjects().Secret}.settings()
		if s.defaultCertificate != "Secret/"+c.want+"/tls" || !strings.Contains(fmt.Sprint(s.reports), c.problem) {
			t.Errorf("got %+v, want the certificate of %s and %q", s, c.want, c.problem)
		}
	}
}

func TestKindWithoutDefinitionHasNoObjects(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(server.Close)
	o := newOptional[apis.HelmChartConfig](dynamic.NewForConfigOrDie(&rest.Config{Host: server.URL}), apis.HelmChartConfigs, "", func() {})
	o.StartWithContext(t.Context())
	t.Cleanup(o.Shutdown)
	if list, err := o.list(t.Context()); len(list) > 0 || err != nil {
		t.Errorf("got %v, %v", list, err)
	}
}
