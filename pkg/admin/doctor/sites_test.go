package doctor

import (
	"fmt"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"sigs.k8s.io/yaml"

	"github.com/kelp-project/kelp/pkg/admin/checks/sites"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/health"
)

// addSite adds a site that works, and returns its backend.
func addSite(e *observe.Evidence) *objects.Backend {
	web := metav1.ObjectMeta{Namespace: "shop", Name: "web", Labels: map[string]string{"app": "web"}}
	gateway := metav1.ObjectMeta{Namespace: routing.Namespace, OwnerReferences: []metav1.OwnerReference{{Kind: "DaemonSet", Name: "gateway", Controller: new(true)}}}
	spec := corev1.PodSpec{NodeName: "main", Containers: []corev1.Container{{Ports: []corev1.ContainerPort{{Name: "http", ContainerPort: 8080, Protocol: "TCP"}}}}}
	ready := corev1.PodStatus{Phase: corev1.PodRunning, PodIPs: []corev1.PodIP{{IP: "10.42.0.5"}}, Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: "True"}}}
	c := &e.Cluster
	c.Pods = []corev1.Pod{{ObjectMeta: web, Spec: spec, Status: ready}, {ObjectMeta: gateway, Spec: spec, Status: ready}}
	c.GatewayNamespace = []corev1.Namespace{{ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{"role": "edge"}}}}
	c.Services = []corev1.Service{{ObjectMeta: web, Spec: corev1.ServiceSpec{Selector: map[string]string{"app": "web"}, Ports: []corev1.ServicePort{{TargetPort: intstr.FromInt32(8080)}}}}}
	c.Websites = []objects.Website{{
		Report:   routing.Report{Kind: "Ingress", Namespace: "shop", Name: "web"},
		Backends: []objects.Backend{{Namespace: "shop", Service: "web", Endpoints: []objects.Endpoint{{Pod: "web", Port: 8080, Ready: true}}}},
	}}
	return &c.Websites[0].Backends[0]
}

func TestCausesOfBrokenSites(t *testing.T) {
	t.Parallel()
	for name, f := range map[string]fault{
		"closed port": {func(e *observe.Evidence) {
			e.Traffic.Refused = map[objects.Endpoint]bool{addSite(e).Endpoints[0]: true}
		}, issue.Problem, []string{"Ingress shop/web", "502", "targetPort 8080", "localhost"}},
		"port name": {func(e *observe.Evidence) { addSite(e).Endpoints[0].Port = 0 }, issue.Problem, []string{"503", "no port with this name", `"value":8080`}},
		"selector": {func(e *observe.Evidence) {
			addSite(e).Endpoints = nil
			e.Cluster.Services[0].Spec.Selector["app"] = "wbe"
		}, issue.Problem, []string{"selector app=wbe", "set selector service web app=web"}},
		"selector without a site": {func(e *observe.Evidence) {
			addSite(e)
			e.Cluster.Websites, e.Cluster.Services[0].Spec.Selector["app"] = nil, "wbe"
		}, issue.Warning, []string{"Service shop/web refuses", "selector app=wbe"}},
		"errors": {func(e *observe.Evidence) {
			addSite(e)
			e.Traffic.Errors = routing.RecentErrors{"Ingress/shop/web": {routing.BackendTLSFailed: 3}}
		}, issue.Warning, []string{"failed 3 of", "backend-tls"}},
		"ignored":       {func(e *observe.Evidence) { addSite(e); e.Cluster.Websites[0].Problems = []string{"x has no effect"} }, issue.Warning, []string{"as written", "x has no effect"}},
		"unused values": {func(e *observe.Evidence) { e.Cluster.ChartConfigs = []apis.HelmChartConfig{{}} }, issue.Warning, []string{"HelmChartConfig", "no effect"}},
		"filling disk": {func(e *observe.Evidence) {
			e.Disks = []health.Problem{{Object: "/data", Cause: "running out", Severity: health.Warning}}
		}, issue.Warning, []string{"/data: running out"}},
	} {
		f.check(t, name)
	}
}

func TestPoliciesThatDenyTheGateway(t *testing.T) {
	t.Parallel()
	for spec, denies := range map[string]bool{
		`ingress: []`:                            true,
		`ingress: [{}]`:                          false,
		`policyTypes: [Egress]`:                  false,
		`podSelector: {matchLabels: {app: db}}`:  false,
		`ingress: [{from: [{podSelector: {}}]}]`: true,
		`ingress: [{from: [{namespaceSelector: {matchLabels: {role: edge}}}]}]`:                    false,
		`ingress: [{from: [{namespaceSelector: {}, podSelector: {matchLabels: {app: traefik}}}]}]`: true,
		`ingress: [{from: [{ipBlock: {cidr: 10.0.0.0/8}}]}]`:                                       false,
		`ingress: [{from: [{ipBlock: {cidr: 10.0.0.0/8, except: [10.42.0.0/16]}}]}]`:               true,
		`ingress: [{ports: [{port: 80}, {protocol: UDP}]}]`:                                        true,
		`ingress: [{ports: [{port: 80, endPort: 9000}]}]`:                                          false,
		`ingress: [{ports: [{port: http}]}]`:                                                       false,
	} {
		e, p := healthy(), networkingv1.NetworkPolicy{}
		p.Namespace, p.Spec.PolicyTypes = "shop", []networkingv1.PolicyType{"Ingress"}
		if err := yaml.UnmarshalStrict([]byte(spec), &p.Spec); err != nil {
			t.Fatal(err)
		}
		addSite(&e)
		e.Cluster.Policies = append(e.Cluster.Policies, p)
		if got := issue.Group(sites.Check(e)); (len(got) > 0) != denies {
			t.Errorf("%s: got %+v", spec, got)
		}
	}
}

func TestSitesAreGroupedByCause(t *testing.T) {
	t.Parallel()
	e := healthy()
	for i := range 23 {
		e.Cluster.Routes = append(e.Cluster.Routes, objects.RouteProblem{Name: fmt.Sprint(i), Failing: true, Problems: []string{fmt.Sprint("plugin ", i%2)}})
	}
	addSite(&e).Endpoints = nil
	e.Cluster.Pods[0].Status = waitingPod("web", "CrashLoopBackOff", "").Status
	if r := Diagnose(e); r.Summary() != "3 problems" || len(r.Findings[0].Effects) != 1 {
		t.Errorf("want two plugins, and a pod with its site as an effect, got %+v", r.Findings)
	}
}

func TestExpiryOfTLSSecrets(t *testing.T) {
	t.Parallel()
	secret := func(name string, age, left time.Duration) objects.SiteCertificate {
		return objects.SiteCertificate{Source: "Secret/shop/" + name, NotBefore: noon.Add(-age * 24 * time.Hour), NotAfter: noon.Add(left * 24 * time.Hour)}
	}
	e := healthy()
	e.Cluster.TLSSecrets = []objects.SiteCertificate{secret("fine", 300, 15), secret("short", 4, 2), secret("soon", 80, 10), secret("over", 91, -1)}
	checkSurveyed(t, surveyOf(e).Problems, "site-certificate Secret/shop/over error", "site-certificate Secret/shop/soon warning")
	if got := Diagnose(e).Summary(); got != "1 problem, 1 warning" {
		t.Errorf("the doctor finds %s", got)
	}
}
