package controlplane_test

import (
	"bytes"
	"context"
	"encoding/json"
	"encoding/pem"
	"errors"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"

	admissionv1 "k8s.io/api/admission/v1"
	registrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
)

// slowWebhook admits ConfigMaps with the label slow, but not before the test lets it.
type slowWebhook struct{ entered, released chan struct{} }

func (h slowWebhook) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var review admissionv1.AdmissionReview
	if err := json.NewDecoder(r.Body).Decode(&review); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	review.Response = &admissionv1.AdmissionResponse{UID: review.Request.UID, Allowed: !*review.Request.DryRun}
	if review.Response.Allowed {
		close(h.entered)
		<-h.released
	}
	_ = json.NewEncoder(w).Encode(review) // the API server reports what is missing
}

func (h slowWebhook) install(t testing.TB, p *plane, client kubernetes.Interface) (remove func()) {
	server := httptest.NewTLSServer(h)
	webhooks := client.AdmissionregistrationV1().ValidatingWebhookConfigurations()
	must(webhooks.Create(p.ctx, &registrationv1.ValidatingWebhookConfiguration{
		ObjectMeta: metav1.ObjectMeta{Name: "slow"},
		Webhooks: []registrationv1.ValidatingWebhook{{
			Name: "slow.example.test", AdmissionReviewVersions: []string{"v1"}, SideEffects: new(registrationv1.SideEffectClassNone), TimeoutSeconds: new(int32(30)),
			ClientConfig:   registrationv1.WebhookClientConfig{URL: &server.URL, CABundle: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})},
			ObjectSelector: &metav1.LabelSelector{MatchLabels: map[string]string{"slow": "yes"}},
			Rules: []registrationv1.RuleWithOperations{{
				Operations: []registrationv1.OperationType{registrationv1.Create},
				Rule:       registrationv1.Rule{APIGroups: []string{""}, APIVersions: []string{"v1"}, Resources: []string{"configmaps"}},
			}},
		}},
	}, metav1.CreateOptions{}))(t)
	return func() {
		must(0, webhooks.Delete(p.ctx, "slow", metav1.DeleteOptions{}))(t)
		server.Close()
	}
}

// nothingOutlivesItsNamespace deletes a namespace while clients fill it, and while a webhook holds a new object.
func nothingOutlivesItsNamespace(t testing.TB, p *plane, cfg config.Config) {
	t.Helper()
	client := must(kubeclient.New(cfg.Kubeconfig.Path))(t)
	must(client.CoreV1().Namespaces().Create(p.ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "racing"}}, metav1.CreateOptions{}))(t)
	objects := client.CoreV1().ConfigMaps("racing")
	webhook := slowWebhook{make(chan struct{}), make(chan struct{})}
	defer webhook.install(t, p, client)()
	slow := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: "slow", Labels: map[string]string{"slow": "yes"}}}
	p.ready("slow webhook", func(ctx context.Context) error {
		if _, err := objects.Create(ctx, slow, metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}}); err == nil {
			return errors.New("it is not called")
		}
		return nil
	})

	var clients sync.WaitGroup
	clients.Go(func() {
		if _, err := objects.Create(p.ctx, slow, metav1.CreateOptions{}); err == nil {
			t.Error("an object was created in a deleted namespace")
		}
	})
	<-webhook.entered
	for range 4 {
		clients.Go(func() {
			for err := error(nil); err == nil; {
				_, err = objects.Create(p.ctx, &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{GenerateName: "fast-"}}, metav1.CreateOptions{})
			}
		})
	}
	must(0, client.CoreV1().Namespaces().Delete(p.ctx, "racing", metav1.DeleteOptions{}))(t)
	p.ready("deletion of namespace", func(ctx context.Context) error {
		if _, err := client.CoreV1().Namespaces().Get(ctx, "racing", metav1.GetOptions{}); !apierrors.IsNotFound(err) {
			return errors.Join(errors.New("it exists"), err)
		}
		return nil
	})
	close(webhook.released)
	clients.Wait()
	if left := must(objects.List(p.ctx, metav1.ListOptions{}))(t).Items; len(left) > 0 {
		t.Errorf("%d objects have stayed behind, such as %s", len(left), left[0].Name)
	}
	// A second deleter would also empty the next namespace with this name.
	if metrics := must(client.Discovery().RESTClient().Get().AbsPath("/metrics").DoRaw(p.ctx))(t); bytes.Contains(metrics, []byte(`workqueue_adds_total{name="namespace"}`)) {
		t.Error("upstream's namespace controller runs, too")
	}
}
