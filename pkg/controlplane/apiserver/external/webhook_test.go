package external

import (
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/apiserver/pkg/apis/apiserver"
	auditv1 "k8s.io/apiserver/pkg/apis/audit/v1"
	"k8s.io/client-go/kubernetes/scheme"
)

// kubeconfigFor writes the kubeconfig of a webhook whose path and credentials are secret.
func kubeconfigFor(t *testing.T, server *httptest.Server) string {
	t.Helper()
	const format = `{apiVersion: v1, kind: Config, current-context: c, contexts: [{name: c, context: {cluster: c, user: u}}],
  clusters: [{name: c, cluster: {server: "%s/hook/secret-path", certificate-authority-data: %s}}], users: [{name: u, user: {token: secret-token}}]}`
	path := filepath.Join(t.TempDir(), "webhook.yaml")
	text := fmt.Sprintf("---\n"+format, server.URL, base64.StdEncoding.EncodeToString([]byte(caOf(server))))
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// webhookFor returns the webhook that receives objects of a kind.
func webhookFor(kind, version, kubeconfig string) (Service, error) {
	switch kind {
	case "TokenReview":
		return AuthenticationWebhook(kubeconfig, version, nil)
	case "SubjectAccessReview":
		c := &apiserver.WebhookConfiguration{SubjectAccessReviewVersion: version}
		c.ConnectionInfo.KubeConfigFile = &kubeconfig
		return AuthorizationWebhook("policy", c, nil)
	}
	return AuditWebhook(kubeconfig, "audit.k8s.io/"+version, nil)
}

func TestWebhooksGetValidObjectsWithTheCredentialsOfTheAPIServer(t *testing.T) {
	t.Parallel()
	kinds := runtime.NewScheme()
	for _, add := range []func(*runtime.Scheme) error{scheme.AddToScheme, auditv1.AddToScheme} {
		if err := add(kinds); err != nil {
			t.Fatal(err)
		}
	}
	decoder := serializer.NewCodecFactory(kinds, serializer.EnableStrict).UniversalDeserializer()
	for _, want := range []string{"TokenReview v1", "TokenReview v1beta1", "SubjectAccessReview v1", "SubjectAccessReview v1beta1", "EventList v1"} {
		received := make(chan string, 2)
		server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			_, gvk, err := decoder.Decode(body, nil, nil)
			if err != nil {
				received <- err.Error()
				return
			}
			received <- strings.Join([]string{gvk.Kind, gvk.Version, r.Method, r.URL.Path, r.Header.Get("Content-Type"), r.Header.Get("Authorization")}, " ")
			_, _ = w.Write(body)
		}))
		t.Cleanup(server.Close)
		kind, version, _ := strings.Cut(want, " ")
		service, err := webhookFor(kind, version, kubeconfigFor(t, server))
		if got := lastingProblem(t, service, err); got != "<nil>" {
			t.Fatalf("%s: %s", want, got)
		}
		if got := <-received; got != want+" POST /hook/secret-path application/json Bearer secret-token" {
			t.Errorf("%s: the webhook has received %s", want, got)
		}
	}
}

func TestWebhookFailsUnlessItMayHaveRejectedOnlyTheContent(t *testing.T) {
	t.Parallel()
	const hangsUp = 0
	for _, c := range []struct {
		kind   string
		status int
		want   string
	}{
		{"TokenReview", http.StatusUnauthorized, "<nil>"},
		{"TokenReview", http.StatusForbidden, "<nil>"},
		{"TokenReview", http.StatusNotFound, "status 404"},
		{"TokenReview", http.StatusBadGateway, "status 502"},
		{"TokenReview", http.StatusOK, "decode the response as JSON"},
		{"TokenReview", hangsUp, "authentication webhook at https://127.0.0.1:"},
		{"SubjectAccessReview", http.StatusBadRequest, "<nil>"},
		{"SubjectAccessReview", http.StatusUnauthorized, "status 401"},
		{"SubjectAccessReview", http.StatusInternalServerError, `authorization webhook "policy"`},
		{"EventList", http.StatusOK, "<nil>"},
		{"EventList", http.StatusBadRequest, "<nil>"},
		{"EventList", http.StatusForbidden, "audit events may be lost: the response has the status 403"},
		{"EventList", hangsUp, "audit webhook at https://127.0.0.1:"},
	} {
		server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if c.status == hangsUp {
				connection, _, _ := http.NewResponseController(w).Hijack() // it speaks HTTP/1.1
				_ = connection.Close()
				return
			}
			http.Error(w, r.Header.Get("Authorization"), c.status)
		}))
		t.Cleanup(server.Close)
		service, err := webhookFor(c.kind, "v1", kubeconfigFor(t, server))
		if got := lastingProblem(t, service, err); !strings.Contains(got, c.want) || strings.Contains(got, "secret") {
			t.Errorf("%s with status %d: got %s, want %s", c.kind, c.status, got, c.want)
		}
	}
}
