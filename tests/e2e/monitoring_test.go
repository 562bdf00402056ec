//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// monitoring follows reference/metrics.md on a server with an agent. Prometheus reads all targets.
func (p *pagesTest) monitoring(t *testing.T) {
	one := p.one
	deployment := scenario.Block(t, "reference/metrics.md", "deployment")
	image := regexp.MustCompile(`image: (\S+)`).FindStringSubmatch(deployment)[1]
	archive := prometheusArchive(t, image)
	for _, s := range []*scenario.Server{one, p.two} {
		if err := s.CopyIn(t.Context(), archive, scenario.ImagesDir+"/prometheus.tar"); err != nil {
			t.Fatal(err)
		}
		defer s.MustShell(t, "rm "+scenario.ImagesDir+"/prometheus.tar")
		hosts.Eventually(t, scenario.PodUp, s.Name+" has imported "+image, func(ctx context.Context) error {
			_, err := s.Run(ctx, hosts.KelpPath, "crictl", "inspecti", image)
			return err
		})
	}
	one.RunBlock(t, "reference/metrics.md", "account", nil)
	one.MustWriteFile(t, "/root/alerts.yml", scenario.Block(t, "reference/metrics.md", "alerts"))
	one.MustWriteFile(t, "/root/prometheus.yaml", deployment)
	// Debian builds Prometheus without the discovery of Kubernetes objects.
	values := scenario.Placeholders{"kubernetes_sd_configs", "static_configs", "[{role: node}]", nodeTargets(t, one), "interval: 30s", "interval: 10s"}
	one.MustWriteFile(t, "/root/prometheus.yml", values.ReplaceIn(t, scenario.Block(t, "reference/metrics.md", "jobs")))
	one.RunBlock(t, "reference/metrics.md", "run", nil)
	defer one.MustKubectl(t, "delete", "namespace/monitoring", "clusterrolebinding/prometheus")
	one.AwaitDeployments(t, "monitoring", 1, scenario.PodUp)
	// kubectl exits if Prometheus does not listen yet.
	one.MustShell(t, "systemd-run --quiet --collect --unit=forward -p Restart=always -p RestartSec=3 "+scenario.Block(t, "reference/metrics.md", "forward"))
	defer one.MustShell(t, "systemctl stop forward")

	for metric, targets := range map[string]int{
		`kelp_build_info{job="kelp"}`:                        2,
		`kubelet_running_pods{job="kubelet"}`:                2,
		`container_memory_working_set_bytes{job="cadvisor"}`: 2,
		`apiserver_request_total{job="apiserver"}`:           1,
		`kelp_gateway_invalid_routes{job="gateway"}`:         2,
	} {
		awaitSeries(t, one, "count by (instance) ("+metric+")", targets)
	}
	awaitSeries(t, one, "up == 0", 0)
	// The service account can discover nodes, and read nothing else.
	for verb, want := range map[string]bool{"list nodes": true, "watch nodes": true, "list pods": false, "list secrets": false, "get nodes --subresource=proxy": false} {
		r, err := one.Exec(t.Context(), "", append([]string{hosts.KelpPath, "kubectl", "auth", "can-i", "--as=system:serviceaccount:monitoring:prometheus"}, strings.Fields(verb)...)...)
		if err != nil || (r.Code == 0) != want {
			t.Errorf("Prometheus may %s: %q, want %t; %v", verb, r.Stdout, want, err)
		}
	}
}

// nodeTargets returns the Nodes as static targets in JSON, with the labels that Prometheus discovers.
func nodeTargets(t *testing.T, s *scenario.Server) string {
	t.Helper()
	var nodes corev1.NodeList
	if err := json.Unmarshal([]byte(s.MustKubectl(t, "get", "nodes", "-o", "json")), &nodes); err != nil {
		t.Fatal(err)
	}
	const prefix = "__meta_kubernetes_node_"
	var targets []any
	for _, n := range nodes.Items {
		labels := map[string]string{prefix + "name": n.Name}
		for _, a := range slices.Backward(n.Status.Addresses) { // the first of each type counts
			labels[prefix+"address_"+string(a.Type)] = a.Address
		}
		for name := range n.Labels {
			labels[prefix+"labelpresent_"+regexp.MustCompile(`\W`).ReplaceAllString(name, "_")] = "true"
		}
		targets = append(targets, map[string]any{"targets": []string{labels[prefix+"address_InternalIP"] + ":10250"}, "labels": labels})
	}
	text, err := json.Marshal(targets)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// awaitSeries waits until a query to Prometheus returns this number of series.
func awaitSeries(t *testing.T, s *scenario.Server, query string, want int) {
	t.Helper()
	hosts.Eventually(t, scenario.PodUp, "query "+query, func(ctx context.Context) error {
		body, err := s.Run(ctx, "curl", "-sSf", "--max-time", "15", "http://localhost:9090/api/v1/query?query="+url.QueryEscape(query))
		if err != nil {
			return err
		}
		var response struct{ Data struct{ Result []any } }
		if err := json.Unmarshal([]byte(body), &response); err != nil || len(response.Data.Result) != want {
			return fmt.Errorf("want %d series, got %s", want, body)
		}
		return nil
	})
}

// prometheusArchive returns the path of an image archive with Debian's Prometheus, because test hosts
// cannot pull the official image.
func prometheusArchive(t *testing.T, reference string) string {
	t.Helper()
	const pack = `dpkg-deb --fsys-tarfile "$1"/prometheus_*.deb | tar -x ./usr/bin/prometheus
tar -ch usr/bin/prometheus $(ldd usr/bin/prometheus | grep -o '/[^ ]*') | gzip -1 >layer.tar.gz`
	command := exec.CommandContext(t.Context(), "sh", "-euc", pack, "sh", scenario.DownloadPackage(t, "prometheus"))
	command.Dir = t.TempDir()
	if out, err := command.CombinedOutput(); err != nil {
		t.Fatalf("pack Prometheus: %v: %s", err, out)
	}
	layer, err := tarball.LayerFromFile(filepath.Join(command.Dir, "layer.tar.gz"))
	if err != nil {
		t.Fatal(err)
	}
	image, err := mutate.AppendLayers(scenario.Env.Image, layer)
	if err != nil {
		t.Fatal(err)
	}
	if image, err = mutate.Config(image, v1.Config{Entrypoint: []string{"/usr/bin/prometheus"}}); err != nil {
		t.Fatal(err)
	}
	archive := filepath.Join(command.Dir, "prometheus.tar")
	if err := hosts.WriteArchive(archive, reference, image); err != nil {
		t.Fatal(err)
	}
	return archive
}
