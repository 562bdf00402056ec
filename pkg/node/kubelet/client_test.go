package kubelet

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/kubernetes/cmd/kubelet/app/options"
	upstream "k8s.io/kubernetes/pkg/kubelet"

	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// Upstream renews the node's lease until the process exits, also when the kubelet has failed.
func TestFailedKubeletCannotRenewItsLease(t *testing.T) {
	t.Parallel()
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_, _ = fmt.Fprint(w, `{"kind":"Lease","apiVersion":"coordination.k8s.io/v1"}`)
	}))
	defer api.Close()
	server := &options.KubeletServer{}
	server.KubeConfig = filepath.Join(t.TempDir(), "kubeconfig")
	server.NodeStatusUpdateFrequency.Duration, server.NodeLeaseDurationSeconds = 10*time.Second, 40
	text := fmt.Sprintf("apiVersion: v1\nkind: Config\nclusters: [{name: c, cluster: {server: %q}}]\ncontexts: [{name: c, context: {cluster: c}}]\ncurrent-context: c\n", api.URL)
	if err := os.WriteFile(server.KubeConfig, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	runs, fail := context.WithCancel(t.Context())
	deps := &upstream.Dependencies{}
	if err := connect(runs, server, deps); err != nil {
		t.Fatal(err)
	}
	renew := func() error {
		_, err := deps.HeartbeatClient.CoordinationV1().Leases("kube-node-lease").Get(t.Context(), "node", metav1.GetOptions{})
		return err
	}
	if err := renew(); err != nil {
		t.Fatal(err)
	}
	deps.OnHeartbeatFailure() // closes connections, and allows new ones
	if err := renew(); err != nil {
		t.Fatal(err)
	}
	fail()
	// Another goroutine closes the open connection.
	if err := poll.Until(t.Context(), time.Minute, func(context.Context) error {
		if renew() == nil {
			return errors.New("a failed kubelet still reaches the API server")
		}
		return nil
	}); err != nil {
		t.Error(err)
	}
}
