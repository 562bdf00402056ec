package kubeclient

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestClientsHaveTheUserAgentAndNoRateLimit(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.UserAgent() != "kelp-test" {
			t.Errorf("%s has the user agent %q", r.URL.Path, r.UserAgent())
		}
	}))
	defer server.Close()
	path := filepath.Join(t.TempDir(), "kubeconfig")
	text := fmt.Appendf(nil, "clusters: [{name: c, cluster: {server: %q}}]\ncontexts: [{name: c, context: {cluster: c}}]\ncurrent-context: c", server.URL)
	if err := os.WriteFile(path, text, 0o600); err != nil {
		t.Fatal(err)
	}
	s, err := Connect(path, "kelp-test")
	if err != nil {
		t.Fatal(err)
	}
	nodes := corev1.SchemeGroupVersion.WithResource("nodes")
	for _, err := range []error{
		s.Kube.CoreV1().Nodes().Delete(t.Context(), "typed", metav1.DeleteOptions{}),
		s.Dynamic.Resource(nodes).Delete(t.Context(), "dynamic", metav1.DeleteOptions{}),
		s.Metadata.Resource(nodes).Delete(t.Context(), "metadata", metav1.DeleteOptions{}),
	} {
		if err != nil {
			t.Error(err)
		}
	}
	if s.Kube.CoreV1().RESTClient().GetRateLimiter() != nil {
		t.Error("the client has a rate limit, which delays components that write many objects")
	}
}
