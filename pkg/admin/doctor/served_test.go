package doctor

import (
	"fmt"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	"github.com/kelp-project/kelp/pkg/admin/checks/sites"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

func inShop(name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: "shop", Name: name, CreationTimestamp: ago(time.Minute)}
}

func TestIngressesAndServicesWithoutController(t *testing.T) {
	t.Parallel()
	ingress := func(class *string, classes ...networkingv1.IngressClass) func(*observe.Evidence) {
		return func(e *observe.Evidence) {
			e.Cluster.Ingresses = []networkingv1.Ingress{{ObjectMeta: inShop("web"), Spec: networkingv1.IngressSpec{IngressClassName: class}}}
			e.Cluster.IngressClasses = classes
		}
	}
	kelp := networkingv1.IngressClass{ObjectMeta: metav1.ObjectMeta{Name: "kelp"}, Spec: networkingv1.IngressClassSpec{Controller: routing.ControllerName}}
	gateway := corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: routing.Namespace, Name: names.Gateway, CreationTimestamp: ago(0)}}
	nginx := networkingv1.IngressClass{ObjectMeta: metav1.ObjectMeta{Name: "nginx"}, Spec: networkingv1.IngressClassSpec{Controller: "k8s.io/ingress-nginx"}}
	service := func(change func(*observe.Evidence, *corev1.Service)) func(*observe.Evidence) {
		return func(e *observe.Evidence) {
			s := corev1.Service{ObjectMeta: inShop("web"), Spec: corev1.ServiceSpec{Type: corev1.ServiceTypeLoadBalancer}}
			change(e, &s)
			e.Cluster.LoadBalancers = []corev1.Service{s}
		}
	}
	for name, f := range map[string]fault{
		"no controller":              {ingress(nil), issue.Problem, []string{"services: Ingress shop/web is not served", "the cluster has no IngressClass", "creates its class again"}},
		"disabled gateway":           {func(e *observe.Evidence) { ingress(nil)(e); e.Config.Components.Disable = []string{"gateway"} }, issue.Problem, []string{"services: Ingress shop/web is not served", "the cluster has no IngressClass", "remove gateway from components.disable", "install an ingress controller"}},
		"no controller, but a class": {ingress(ptr.To("traefik")), issue.Problem, []string{"services: Ingress shop/web is not served", `IngressClass "traefik" does not exist`, "get ingressclasses"}},
		"another class":              {ingress(ptr.To("traefik"), nginx), issue.Problem, []string{`IngressClass "traefik" does not exist (available: nginx)`, "kelp kubectl -n shop patch ingress web"}},
		"no default class":           {ingress(nil, nginx), issue.Problem, []string{"it has no ingressClassName, and no IngressClass is the default (available: nginx)"}},
		"controller is stopped":      {ingress(ptr.To("nginx"), nginx), issue.Problem, []string{"no running pod looks like the controller k8s.io/ingress-nginx of IngressClass nginx"}},
		"class of the user":          {ingress(ptr.To("internal"), kelp), issue.Problem, []string{"kelp ingress serve internal --like nginx --from CIDR"}},
		"class of an old controller": {ingress(ptr.To("nginx"), kelp, nginx), issue.Problem, []string{"no running pod", "kelp ingress serve nginx --like nginx --from CIDR --take-over"}},
		"gateway is not deployed":    {ingress(ptr.To("kelp"), kelp), issue.Problem, []string{"Ingress shop/web is not served", "the gateway of kelp is not deployed"}},
		"gateway has no address": {func(e *observe.Evidence) {
			ingress(ptr.To("kelp"), kelp)(e)
			e.Cluster.LoadBalancers = []corev1.Service{gateway}
		}, issue.Problem, []string{"Ingress shop/web is not served", "the Service of the gateway has no address"}},
		"address is not assigned": {func(e *observe.Evidence) {
			ingress(ptr.To("kelp"), kelp)(e)
			served := gateway
			served.Status.LoadBalancer.Ingress = []corev1.LoadBalancerIngress{{IP: "10.0.0.9"}}
			e.Cluster.LoadBalancers = []corev1.Service{served}
		}, issue.Problem, []string{"the component ingress has not assigned it"}},
		"port conflict": {service(func(_ *observe.Evidence, s *corev1.Service) {
			s.Status.Conditions = []metav1.Condition{{Type: corev1.LoadBalancerPortsError, Status: metav1.ConditionTrue, Message: "port 80/TCP is used by a process"}}
		}), issue.Problem, []string{"services: Service shop/web of type LoadBalancer has no address", "port 80/TCP is used by a process", "kelp kubectl -n shop describe service web"}},
		"other class": {service(func(_ *observe.Evidence, s *corev1.Service) { s.Spec.LoadBalancerClass = ptr.To("metallb.io/x") }), issue.Problem, []string{"its loadBalancerClass metallb.io/x belongs to another controller"}},
		"disabled":    {service(func(e *observe.Evidence, _ *corev1.Service) { e.Config.Components.Disable = []string{"servicelb"} }), issue.Problem, []string{"the component servicelb is disabled", "components.disable"}},
		"no node": {service(func(e *observe.Evidence, _ *corev1.Service) {
			e.Cluster.Nodes[0].Labels = map[string]string{corev1.LabelNodeExcludeBalancers: ""}
		}), issue.Problem, []string{"no node is ready and without the label"}},
		"local": {service(func(_ *observe.Evidence, s *corev1.Service) {
			s.Spec.ExternalTrafficPolicy = corev1.ServiceExternalTrafficPolicyLocal
		}), issue.Problem, []string{"its externalTrafficPolicy is Local"}},
	} {
		f.check(t, name)
	}
	unknown := healthy()
	ingress(ptr.To("alb"), networkingv1.IngressClass{ObjectMeta: metav1.ObjectMeta{Name: "alb"}, Spec: networkingv1.IngressClassSpec{Controller: "ingress.k8s.aws/alb"}})(&unknown)
	if list := issue.Group(sites.CheckServed(unknown)); len(list) > 0 {
		t.Errorf("a controller whose pods cannot be recognized: %+v", list)
	}
	served := healthy()
	ingress(nil)(&served)
	served.Cluster.Ingresses[0].Status.LoadBalancer.Ingress = []networkingv1.IngressLoadBalancerIngress{{IP: "10.0.0.9"}}
	service(func(_ *observe.Evidence, s *corev1.Service) {
		s.Status.LoadBalancer.Ingress = []corev1.LoadBalancerIngress{{IP: "10.0.0.9"}}
	})(&served)
	if list := issue.Group(sites.CheckServed(served)); len(list) > 0 {
		t.Errorf("with addresses: %+v", list)
	}
}

func TestClaimsWithoutVolume(t *testing.T) {
	t.Parallel()
	claim := func(class *string, classes ...storagev1.StorageClass) func(*observe.Evidence) {
		return func(e *observe.Evidence) {
			e.Cluster.Claims = []corev1.PersistentVolumeClaim{{ObjectMeta: inShop("data"), Spec: corev1.PersistentVolumeClaimSpec{StorageClassName: class}, Status: corev1.PersistentVolumeClaimStatus{Phase: corev1.ClaimPending}}}
			e.Cluster.Classes = append(e.Cluster.Classes, classes...)
		}
	}
	class := func(provisioner string, mode storagev1.VolumeBindingMode) storagev1.StorageClass {
		return storagev1.StorageClass{ObjectMeta: metav1.ObjectMeta{Name: "fast"}, Provisioner: provisioner, VolumeBindingMode: &mode}
	}
	fast := ptr.To("fast")
	for name, f := range map[string]fault{
		"no class":       {claim(nil), issue.Problem, []string{"volumes: PersistentVolumeClaim shop/data is not bound", "there is no default one (available: local-path)", "kelp kubectl annotate storageclass", "kelp kubectl -n shop describe pvc data"}},
		"unknown class":  {claim(fast), issue.Problem, []string{"volumes:", `StorageClass "fast" does not exist (available: local-path)`}},
		"no provisioner": {claim(fast, class("kubernetes.io/no-provisioner", storagev1.VolumeBindingImmediate)), issue.Problem, []string{"volumes:", "StorageClass fast does not create volumes"}},
		"no volume yet":  {claim(fast, class("nfs.test", storagev1.VolumeBindingImmediate)), issue.Problem, []string{"volumes:", "the provisioner nfs.test of StorageClass fast has not created a volume and reports no error"}},
		"error": {func(e *observe.Evidence) {
			claim(fast, class("nfs.test", storagev1.VolumeBindingImmediate))(e)
			e.Cluster.Events = []corev1.Event{event("PersistentVolumeClaim", "data", "ProvisioningFailed", "quota exceeded", time.Minute)}
		}, issue.Problem, []string{"volumes:", "quota exceeded"}},
	} {
		f.check(t, name)
	}
	e := healthy()
	claim(fast, class("nfs.test", storagev1.VolumeBindingWaitForFirstConsumer))(&e)
	if list := issue.Group(sites.CheckServed(e)); len(list) != 1 || list[0].NeedsAttention() {
		t.Errorf("a claim that waits for its first pod: %+v", list)
	}
}

func TestManyObjectsWithTheSameReasonAreOneFinding(t *testing.T) {
	t.Parallel()
	e := healthy()
	for i := range 30 {
		e.Cluster.Ingresses = append(e.Cluster.Ingresses, networkingv1.Ingress{ObjectMeta: inShop(fmt.Sprintf("web-%d", i))})
	}
	if list := issue.Group(sites.Check(e)); len(list) != 1 || !strings.Contains(list[0].Text, "and 29 more like this") {
		t.Errorf("got %+v", list)
	}
}
