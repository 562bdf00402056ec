package ingress

import (
	"errors"
	"fmt"
	"testing"

	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"
)

func ingressClass(name, controller, annotations string) string {
	return fmt.Sprintf("\n---\n{apiVersion: networking.k8s.io/v1, kind: IngressClass, metadata: {name: %s, annotations: {%s}}, spec: {controller: %s}}\n", name, annotations, controller)
}

func TestClassesWithNamesOfTheirOwn(t *testing.T) {
	internal := func(like, from string) string {
		return ingressClass("internal", migratedController, fmt.Sprintf("%s: %s, %s: '%s'", likeAnnotation, like, fromAnnotation, from))
	}
	route := ingressRoute("ingressClassName: internal", "Host('a.test') -> web")
	behaviors{
		"an event names the command":  {ingressWith("internal", "t/router.tls: 'true'"), "event => kelp ingress serve internal --like traefik --from CIDR with"},
		"also for an old controller":  {ingressWith("lan", "") + ingressClass("lan", nginxController, ""), "event => serve lan --like nginx --from CIDR --take-over"},
		"text is no part of commands": {ingressWith("'a; reboot'", ""), "event => no IngressClass can have the name | !kelp ingress"},
		"the class has the behavior":  {ingressWith("internal", "", "Prefix /app web") + internal("traefik", "10.0.0.0/8, 192.0.2.1"), "GET /app.js => web got"},
		"other clients get nothing": {ingressWith("internal", "n/server-snippet: 'location /a { return 200 secret; }', n/whitelist-source-range: 0.0.0.0/0") + internal("nginx", "10.0.0.0/8"),
			"GET / => status 403\nGET /a => status 403"},
		"nor from an IngressRoute":    {route + internal("traefik", "10.0.0.0/8"), "GET / => status 403"},
		"nor through ssl-passthrough": {ingressWith("internal", "n/ssl-passthrough: 'true'") + internal("nginx", "10.0.0.0/8"), "GET https://a.test/ => status 403\nevent => ssl-passthrough"},
		"a missing list is closed":    {route + internal("traefik", ""), "GET / => status 503\nevent => kelp.io/serve-from"},
		"a class that was taken over does not claim the name nginx": {
			ingressWith("nginx", "") + ingressClass("lan", nginxController, likeAnnotation+": nginx, "+fromAnnotation+": all"), "GET / => web got",
		},
	}.run(t)
}

func TestMigrationTakesOverOnlyWhenAsked(t *testing.T) {
	t.Parallel()
	client := fake.NewClientset(&networkingv1.IngressClass{ObjectMeta: metav1.ObjectMeta{Name: "lan"}, Spec: networkingv1.IngressClassSpec{Controller: nginxController}})
	for _, step := range []struct {
		Migration
		err     error
		sources string
	}{
		{Migration{"lan", nginxClass, "10.0.0.1", false}, ErrOtherController, "[] false"},
		{Migration{"lan", nginxClass, "10.0.0.1", true}, nil, "[10.0.0.1/32] true"},
		{Migration{"lan", nginxClass, AllClients, false}, nil, "[] true"},
		{Migration{"new", traefikClass, "10.0.0.0/8", false}, nil, "[10.0.0.0/8] true"},
	} {
		err := step.Apply(t.Context(), client)
		stored, _ := client.NetworkingV1().IngressClasses().Get(t.Context(), step.Class, metav1.GetOptions{})
		c, served := classNamed(step.Class, []*networkingv1.IngressClass{stored})
		if got := fmt.Sprint(c.sources, served); !errors.Is(err, step.err) || got != step.sources {
			t.Errorf("%+v: got %s, %v", step.Migration, got, err)
		}
	}
}
