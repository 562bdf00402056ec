package controlplane_test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/utils/ptr"

	"github.com/kelp-project/kelp/pkg/admin/doctor"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/config"
)

// doctorFindsWebhook checks that the doctor can read everything from the API server, and that it
// names a webhook that blocks all writes.
func doctorFindsWebhook(t testing.TB, p *plane, cfg config.Config, client kubernetes.Interface) {
	t.Helper()
	cfg.Components.DisableAgent = true // there is no pod network
	collect := func() observe.Evidence {
		return observe.Collect(p.ctx, observe.Evidence{Scope: observe.ForDoctor, Config: cfg}, observe.Options{Host: func() []issue.Issue { return nil }})
	}
	has := func(e observe.Evidence, subject, text string) bool {
		for _, f := range doctor.Diagnose(e).Findings {
			if f.Level == issue.Problem && f.Subject == subject && strings.Contains(f.Text+" "+f.Cause, text) {
				return true
			}
		}
		return false
	}
	service := &corev1.Service{ObjectMeta: metav1.ObjectMeta{Name: "unserved"}, Spec: corev1.ServiceSpec{
		Type: corev1.ServiceTypeLoadBalancer, LoadBalancerClass: ptr.To("example.test/none"), Ports: []corev1.ServicePort{{Port: 80}},
	}}
	if _, err := client.CoreV1().Services("default").Create(p.ctx, service, metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	e := collect()
	if len(e.Cluster.Errs) > 0 || !e.API.Available() || len(e.Cluster.LoadBalancers) != 1 || len(e.Writes) == 0 {
		t.Errorf("evidence is missing: API %+v, errors %v, %d load balancers, writes %+v", e.API, e.Cluster.Errs, len(e.Cluster.LoadBalancers), e.Writes)
	}
	if has(e, "admission", "") {
		t.Errorf("without a webhook: %+v", doctor.Diagnose(e).Findings)
	}
	hooks := client.AdmissionregistrationV1().ValidatingWebhookConfigurations()
	all := []string{"*"}
	if _, err := hooks.Create(p.ctx, &admissionv1.ValidatingWebhookConfiguration{
		ObjectMeta: metav1.ObjectMeta{Name: "guard"},
		Webhooks: []admissionv1.ValidatingWebhook{{
			Name: "all.guard.test", AdmissionReviewVersions: []string{"v1"}, SideEffects: ptr.To(admissionv1.SideEffectClassNone),
			ClientConfig: admissionv1.WebhookClientConfig{Service: &admissionv1.ServiceReference{Namespace: "guard", Name: "guard"}},
			Rules: []admissionv1.RuleWithOperations{{
				Operations: []admissionv1.OperationType{admissionv1.OperationAll}, Rule: admissionv1.Rule{APIGroups: all, APIVersions: all, Resources: []string{"*/*"}},
			}},
		}},
	}, metav1.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	p.ready("diagnosis of the webhook", func(ctx context.Context) error {
		if e = collect(); !has(e, "admission", "webhook all.guard.test blocks writes of all resources") {
			return fmt.Errorf("writes %+v", e.Writes)
		}
		return nil
	})
	if err := hooks.Delete(p.ctx, "guard", metav1.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
}
