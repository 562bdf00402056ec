package doctor

import (
	"slices"
	"strings"
	"testing"
	"time"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/kelp-project/kelp/pkg/admin/checks/admission"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
)

func webhook(name string, endpoints int, resources ...string) objects.Webhook {
	return objects.Webhook{
		Kind: "ValidatingWebhookConfiguration", Name: name, Endpoints: endpoints,
		Configuration: metav1.ObjectMeta{Name: "policies", CreationTimestamp: ago(time.Hour)},
		Service:       &admissionv1.ServiceReference{Namespace: "guard", Name: "guard"},
		Rules: []admissionv1.RuleWithOperations{{
			Operations: []admissionv1.OperationType{admissionv1.OperationAll}, Rule: admissionv1.Rule{APIGroups: []string{"*"}, Resources: resources},
		}},
	}
}

// setWebhooks also adds the Service that the webhooks call.
func setWebhooks(e *observe.Evidence, list ...objects.Webhook) {
	e.Cluster.Webhooks = list
	guard := corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: "guard", Name: "guard"}, Spec: corev1.ServiceSpec{Ports: []corev1.ServicePort{{Port: 443}}}}
	guard.Spec.Selector = map[string]string{"app": "guard"}
	e.Cluster.Services = append(e.Cluster.Services, guard)
}

const failedCall = `Internal error occurred: failed calling webhook "all.guard.test": failed to call webhook: Post "https://guard.guard.svc:443/": connection refused`

// silence makes the API server reject the heartbeats of five nodes whose kubelets run.
func silence(e *observe.Evidence) {
	for _, name := range []string{"a", "b", "c", "d"} {
		n := readyNode(name)
		e.Cluster.Nodes = append(e.Cluster.Nodes, n)
		e.Connections = append(e.Connections, observe.Connection{Node: name, Address: "10.0.0.9:10250"})
	}
	for i := range e.Cluster.Nodes {
		e.Cluster.Nodes[i].Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionUnknown, LastHeartbeatTime: ago(time.Minute)}}
	}
	setWebhooks(e, webhook("all.guard.test", 0, "*/*"))
	e.Writes = []observe.Write{{What: observe.NewPods, Resource: "pods", Err: failedCall}, {What: observe.Heartbeats, Group: "coordination.k8s.io", Resource: "leases", Err: failedCall}}
}

func TestWebhookIsBlamedInsteadOfKubelets(t *testing.T) {
	t.Parallel()
	e := healthy()
	silence(&e)
	r := Diagnose(e)
	if n := r.Count(issue.Problem); n != 2 {
		t.Errorf("%d problems: %+v", n, r.Findings)
	}
	for _, f := range r.Findings {
		if strings.Contains(f.Text+f.Cause, "cannot update its status") {
			t.Errorf("a kubelet is blamed: %+v", f)
		}
	}
	fault{silence, issue.Problem, []string{"admission: webhook all.guard.test blocks writes of all resources", "Service guard/guard has no ready endpoints, and the ValidatingWebhookConfiguration policies calls it",
		"kelp kubectl -n guard get pods", "kelp kubectl delete validatingwebhookconfiguration policies"}}.check(t, "the webhook")
	fault{silence, issue.Problem, []string{"nodes: the API server rejects the heartbeats of nodes", "main, a, b, c, d", "failed calling webhook"}}.check(t, "the nodes")
}

func TestAdmissionAndAggregatedAPIs(t *testing.T) {
	t.Parallel()
	const late = "the server was unable to return a response in the time allotted: request did not complete within the allotted timeout"
	apiService := func(since time.Duration) unstructured.Unstructured {
		return unstructured.Unstructured{Object: map[string]any{
			"metadata": map[string]any{"name": "v1.metrics.test"},
			"spec":     map[string]any{"service": map[string]any{"namespace": "metrics", "name": "metrics"}},
			"status": map[string]any{"conditions": []any{map[string]any{
				"type": "Available", "status": "False", "message": "endpoints have no addresses", "lastTransitionTime": noon.Add(-since).Format(time.RFC3339),
			}}},
		}}
	}
	for name, f := range map[string]fault{
		"webhook without endpoints": {func(e *observe.Evidence) { setWebhooks(e, webhook("w", 0, "widgets")) }, issue.Problem, []string{"admission: webhook w blocks writes of widgets", "has no ready endpoints"}},
		"webhook that hangs": {func(e *observe.Evidence) {
			setWebhooks(e, webhook("w", 1, "pods"), webhook("other", 1, "secrets"))
			e.Writes = []observe.Write{{What: observe.NewPods, Resource: "pods", Err: late}}
		}, issue.Problem, []string{"admission: webhook w delays or blocks writes of pods"}},
		"webhook for new objects hangs": {func(e *observe.Evidence) {
			creations, updates := webhook("creations", 1, "pods"), webhook("updates", 1, "pods")
			creations.Rules[0].Operations, updates.Rules[0].Operations = []admissionv1.OperationType{admissionv1.Create}, []admissionv1.OperationType{admissionv1.Update}
			setWebhooks(e, creations, updates)
			e.Writes = []observe.Write{{What: observe.NewPods, Resource: "pods", Err: late}}
		}, issue.Problem, []string{"admission: webhook creations delays or blocks writes of pods"}},
		"one of two webhooks hangs": {func(e *observe.Evidence) {
			setWebhooks(e, webhook("v", 1, "pods"), webhook("w", 1, "*"))
			e.Writes = []observe.Write{{What: observe.NewPods, Resource: "pods", Err: late}}
		}, issue.Problem, []string{"admission: new pods take more than", "one of the webhooks v, w"}},
		"policy against the leader lease": {func(e *observe.Evidence) {
			e.Writes = []observe.Write{{What: observe.LeaderLease, Err: "ValidatingAdmissionPolicy 'p' denied request", Rejected: true}}
		}, issue.Problem, []string{"admission: the API server rejects updates of the leader lease", "ValidatingAdmissionPolicy 'p'", "validatingadmissionpolicybindings"}},
		"aggregated API": {func(e *observe.Evidence) { e.Cluster.APIServices = []unstructured.Unstructured{apiService(time.Hour)} }, issue.Problem,
			[]string{"apiservices: the aggregated API v1.metrics.test has been unavailable for 60m", "endpoints have no addresses", "kelp kubectl -n metrics get pods", "kelp kubectl delete apiservice v1.metrics.test"}},
	} {
		f.check(t, name)
	}
	for name, change := range map[string]func(*observe.Evidence){
		"a new webhook":     func(e *observe.Evidence) { e.Cluster.Webhooks[0].Configuration.CreationTimestamp = ago(time.Second) },
		"an optional one":   func(e *observe.Evidence) { e.Cluster.Webhooks[0].Optional = true },
		"unknown endpoints": func(e *observe.Evidence) { e.Cluster.Errs = map[string]string{"webhooks": "timeout"} },
		"a policy for pods": func(e *observe.Evidence) {
			e.Cluster.Webhooks = nil
			e.Writes = []observe.Write{{What: observe.NewPods, Err: "violates PodSecurity"}}
		},
		"a slow datastore": func(e *observe.Evidence) {
			e.Cluster.Webhooks = nil
			e.Writes = []observe.Write{{What: observe.Heartbeats, Err: "etcdserver: request timed out"}}
		},
		"a slow API server": func(e *observe.Evidence) {
			e.Cluster.Webhooks = nil
			e.Writes = []observe.Write{{What: observe.Heartbeats, Err: late}}
		},
		"a slow API server with a webhook": func(e *observe.Evidence) {
			setWebhooks(e, webhook("w", 1, "leases"))
			e.API.Latency = 2 * time.Second
			e.Writes = []observe.Write{{What: observe.Heartbeats, Group: "coordination.k8s.io", Resource: "leases", Err: late}}
		},
		"a starting API pod": func(e *observe.Evidence) {
			e.Cluster.Webhooks, e.Cluster.APIServices = nil, []unstructured.Unstructured{apiService(time.Minute)}
		},
	} {
		e := healthy()
		setWebhooks(&e, webhook("w", 0, "widgets"))
		change(&e)
		if list := issue.Group(admission.Check(e)); slices.ContainsFunc(list, issue.Issue.NeedsAttention) {
			t.Errorf("%s is reported: %+v", name, list)
		}
	}
}
