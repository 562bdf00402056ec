package controlplane_test

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/addons/manifests"
	"github.com/kelp-project/kelp/pkg/cluster/tunnel"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/pki"
)

const (
	metricsService = "/apis/apiregistration.k8s.io/v1/apiservices"
	metricsRoot    = "/apis/metrics.k8s.io/v1beta1"
	// oldMetricsService is the APIService of a metrics-server in a pod.
	oldMetricsService = `{"apiVersion": "apiregistration.k8s.io/v1", "kind": "APIService", "metadata": {"name": "v1beta1.metrics.k8s.io"}, "spec": {
		"group": "metrics.k8s.io", "version": "v1beta1", "groupPriorityMinimum": 100, "versionPriority": 100, "insecureSkipTLSVerify": true,
		"service": {"name": "metrics-server", "namespace": "kube-system"}}}`
	nodeSummary = `{"node": {"cpu": {"time": "2030-01-02T03:04:05Z", "usageNanoCores": 1500000000, "usageCoreNanoSeconds": 9000000000}, "memory": {"workingSetBytes": 1048576}}}`
)

// startKubelet starts a server that responds like a kubelet, and returns its port.
func startKubelet(t testing.TB, cfg config.Config) (port int32) {
	t.Helper()
	files := pki.FilesOf(cfg.Paths(), pki.KubeletServing)
	certificate := must(tls.LoadX509KeyPair(files.Cert, files.Key))(t)
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if len(r.TLS.PeerCertificates) == 0 || r.URL.Path != "/stats/summary" {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		_, _ = w.Write([]byte(nodeSummary))
	}))
	server.TLS = &tls.Config{Certificates: []tls.Certificate{certificate}, ClientAuth: tls.RequestClientCert}
	_ = server.Listener.Close() // it listens on another address
	server.Listener = must(net.Listen("tcp", cfg.Node.IPs[0].String()+":0"))(t)
	server.StartTLS()
	t.Cleanup(server.Close)
	return int32(server.Listener.Addr().(*net.TCPAddr).Port)
}

// metricsAreServed replaces the metrics-server of an older cluster by the Metrics API of the API
// server, and removes it again.
func metricsAreServed(t testing.TB, p *plane, cfg config.Config, paths config.Paths, client kubernetes.Interface) {
	t.Helper()
	egress := tunnel.NewEgress(tunnel.NewHub(nil), paths.EgressSocket, func(netip.Addr) string { return "" })
	p.start("egress-selector", egress.Run)
	api := client.CoreV1().RESTClient()
	if err := api.Post().AbsPath(metricsService).Body([]byte(oldMetricsService)).Do(p.ctx).Error(); err != nil {
		t.Fatal(err)
	}
	nodes := client.CoreV1().Nodes()
	must(nodes.Create(p.ctx, &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "measured"}, Spec: corev1.NodeSpec{Unschedulable: true}}, metav1.CreateOptions{}))(t)
	status := fmt.Appendf(nil, `{"status": {"conditions": [{"type": "Ready", "status": "True"}], "addresses": [{"type": "InternalIP", "address": %q}], "daemonEndpoints": {"kubeletEndpoint": {"Port": %d}}}}`,
		cfg.Node.IPs[0], startKubelet(t, cfg))
	must(nodes.Patch(p.ctx, "measured", types.MergePatchType, status, metav1.PatchOptions{}, "status"))(t)
	defer func() {
		if err := nodes.Delete(p.ctx, "measured", metav1.DeleteOptions{}); err != nil {
			t.Error(err)
		}
	}()

	cfg.Components.Disable = []string{"coredns", "gateway", "local-storage", "runtimes"}
	packaged := manifests.NewPackaged(cfg, cfg.Kubeconfig.Path)
	ctx, stop := context.WithCancel(p.ctx)
	done := make(chan error, 1)
	go func() { done <- packaged.Run(ctx) }()
	get := func(ctx context.Context, path string) (string, error) {
		text, err := api.Get().AbsPath(path).DoRaw(ctx)
		return string(text), err
	}
	p.ready("metrics of a node", func(ctx context.Context) error {
		text, err := get(ctx, metricsRoot+"/nodes/measured")
		if err == nil && (!strings.Contains(text, `"cpu":"1500m"`) || !strings.Contains(text, `"memory":"1Mi"`)) {
			err = errors.New(text)
		}
		return err
	})
	stop()
	if err := <-done; err != nil {
		t.Error(err)
	}
	described := func() error {
		groups, lists, err := client.Discovery().ServerGroupsAndResources()
		if err != nil {
			return err
		}
		for _, l := range lists {
			if l.GroupVersion == "metrics.k8s.io/v1beta1" && len(l.APIResources) == 2 {
				return nil
			}
		}
		return fmt.Errorf("the Metrics API is not among %d groups", len(groups))
	}
	p.ready("discovery of the Metrics API", func(context.Context) error { return described() })
	p.ready("OpenAPI of the Metrics API", func(ctx context.Context) error {
		text, err := get(ctx, "/openapi/v3"+metricsRoot)
		if err == nil && !strings.Contains(text, `"x-kubernetes-group-version-kind":[{"group":"metrics.k8s.io","kind":"NodeMetrics","version":"v1beta1"}]`) {
			err = fmt.Errorf("it is %.2000s", text)
		}
		return err
	})

	if err := api.Delete().AbsPath(metricsService, "v1beta1.metrics.k8s.io").Do(p.ctx).Error(); err != nil {
		t.Fatal(err)
	}
	p.ready("end of the Metrics API", func(ctx context.Context) error {
		if described() == nil {
			return errors.New("it is in the discovery")
		}
		if text, err := get(ctx, metricsRoot+"/nodes"); !apierrors.IsNotFound(err) {
			return fmt.Errorf("it returns %s, %w", text, err)
		}
		return nil
	})
}
