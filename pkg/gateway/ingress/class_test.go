package ingress

import (
	"testing"
	"time"

	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

func TestServes(t *testing.T) {
	t.Parallel()
	class := func(name, controller string, defaultSince int64) *networkingv1.IngressClass {
		c := &networkingv1.IngressClass{ObjectMeta: metav1.ObjectMeta{Name: name}, Spec: networkingv1.IngressClassSpec{Controller: controller}}
		if defaultSince > 0 {
			c.Annotations = map[string]string{networkingv1.AnnotationIsDefaultIngressClass: "true"}
			c.CreationTimestamp = metav1.NewTime(time.Unix(defaultSince, 0))
		}
		return c
	}
	kelp, traefik, nginx := class("kelp", routing.ControllerName, 2), class("traefik", routing.ControllerName, 0), class("nginx", "k8s.io/ingress-nginx", 0)
	for name, test := range map[string]struct {
		className  *string
		annotation string
		classes    []*networkingv1.IngressClass
		want       bool
	}{
		"class of kelp":                 {ptr.To("kelp"), "", []*networkingv1.IngressClass{kelp, nginx}, true},
		"another class of kelp":         {ptr.To("traefik"), "", []*networkingv1.IngressClass{kelp, traefik}, true},
		"class of another controller":   {ptr.To("nginx"), "", []*networkingv1.IngressClass{kelp, nginx}, false},
		"nginx without its class":       {ptr.To("nginx"), "", []*networkingv1.IngressClass{kelp}, true},
		"traefik in an annotation":      {nil, "traefik", []*networkingv1.IngressClass{kelp, nginx}, true},
		"nginx with another class name": {nil, "nginx", []*networkingv1.IngressClass{kelp, class("public", "k8s.io/ingress-nginx", 0)}, false},
		"missing class":                 {ptr.To("other"), "", []*networkingv1.IngressClass{kelp}, false},
		"annotation":                    {nil, "kelp", []*networkingv1.IngressClass{kelp}, true},
		"annotation for another one":    {nil, "nginx", []*networkingv1.IngressClass{kelp, nginx}, false},
		"class and annotation":          {ptr.To("kelp"), "nginx", []*networkingv1.IngressClass{kelp, nginx}, true},
		"no class":                      {nil, "", []*networkingv1.IngressClass{nginx, kelp}, true},
		"no class, and a newer default": {nil, "", []*networkingv1.IngressClass{class("new", "example.com/new", 3), kelp}, false},
		"no class, and an older one":    {nil, "", []*networkingv1.IngressClass{kelp, class("old", "example.com/old", 1)}, true},
		"no class and no default":       {nil, "", []*networkingv1.IngressClass{traefik, nginx}, false},
	} {
		in := &networkingv1.Ingress{Spec: networkingv1.IngressSpec{IngressClassName: test.className}}
		if test.annotation != "" {
			in.Annotations = map[string]string{classAnnotation: test.annotation}
		}
		if got := Serves(in, test.classes); got != test.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}
