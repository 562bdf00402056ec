package ingress

import (
	"encoding/json"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// publishedOf returns the documents of a cluster that serves manifests.
func publishedOf(t *testing.T, manifests string) (list []corev1.Secret) {
	t.Helper()
	add := func(kind string, document, report any) {
		data := map[string][]byte{}
		for key, value := range map[string]any{routing.Key: document, routing.ReportKey: report} {
			text, err := json.Marshal(value)
			if err != nil {
				t.Fatal(err)
			}
			data[key] = text
		}
		list = append(list, corev1.Secret{ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{routing.Label: kind}}, Data: data})
	}
	f := filesOf(t, manifests)
	s := f.settings()
	add(routing.KindListener, routing.Listener{Parent: ingressKind, Name: listenerHTTP, Port: 80, Settings: &s.http}, nil)
	add(routing.KindListener, routing.Listener{Parent: ingressKind, Name: listenerHTTPS, Port: 443, Settings: &s.https}, nil)
	for _, c := range f.compile() {
		add(routing.KindRoute, c.route.Guarded(), c.report())
	}
	return list
}

func TestOnlySitesThatAreServedNowWouldClose(t *testing.T) {
	t.Parallel()
	plain, empty := ingressWith("kelp", ""), ingressWith("kelp", "n/whitelist-source-range: ''")
	login := ingressWith("kelp", "n/auth-url: 'http://auth.test'")
	location := ingressWith("kelp", "n/server-snippet: 'location /admin { auth_basic a; }'")
	chart := chartConfig("kube-system", "ports: {websecure: {middlewares: [a]}}")
	onlyHTTP := ingressWith("kelp", "t/router.entrypoints: web")
	for name, c := range map[string]struct{ served, objects, want string }{
		"an annotation":          {plain, empty, "Ingress default/web: " + nginxPrefix + "whitelist-source-range is empty"},
		"a site with a login":    {login, ingressWith("kelp", "n/auth-url: 'http://auth.test', haproxy.org/allow-list: a"), "haproxy.org/allow-list"},
		"a location":             {plain, location, nginxPrefix + "server-snippet: auth_basic"},
		"a value of the chart":   {plain, plain + chart, "Ingress default/web: kelp cannot apply ports.websecure.middlewares"},
		"nothing":                {served: login, objects: login},
		"a closed site":          {served: ingressWith("kelp", "n/auth-type: digest"), objects: empty},
		"a closed location":      {served: location, objects: location},
		"a closed port":          {served: plain + chart, objects: plain + chart},
		"another port":           {served: onlyHTTP, objects: onlyHTTP + chart},
		"a site that is not run": {objects: empty},
	} {
		got := filesOf(t, c.objects).wouldClose(publishedOf(t, c.served))
		if len(got) != min(len(c.want), 1) || !strings.Contains(strings.Join(got, ""), c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
