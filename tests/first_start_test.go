//go:build e2e

package tests

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/hosts"
)

// On a new host without a network, systemctl start returns when the node is ready. The packaged
// components follow.
func TestFirstStart(t *testing.T) {
	s := sharedServer(t)
	t.Logf("systemctl start took %s", shared.took.Round(time.Millisecond))
	if err := nodeReady(s.node(t)); err != nil {
		t.Errorf("systemctl start returned, but the %v", err)
	}
	s.awaitDeployments(t, "kube-system", 1, ready)
	classes := s.kubectl(t, "get", "storageclass", "-o", `jsonpath={range .items[*]}{.metadata.name}={.metadata.annotations.storageclass\.kubernetes\.io/is-default-class}{end}`)
	if classes != "local-path=true" {
		t.Errorf("storage classes: %q, want local-path as the default", classes)
	}
	s.kubectl(t, "get", "runtimeclasses")
	s.awaitGateway(t)
	if classes := s.kubectl(t, "get", "ingressclass", "-o", "name"); classes != "ingressclass.networking.k8s.io/kelp" {
		t.Errorf("ingress classes: %q, want kelp", classes)
	}
}

// checkOpenAPI returns nil if the API server describes these group versions.
func (s *server) checkOpenAPI(ctx context.Context, versions ...string) error {
	out, err := s.Kubectl(ctx, "get", "--raw", "/openapi/v3")
	if err != nil {
		return err
	}
	var root struct {
		Paths map[string]struct{ ServerRelativeURL string }
	}
	if err := json.Unmarshal([]byte(out), &root); err != nil {
		return err
	}
	for _, v := range versions {
		of := root.Paths[v].ServerRelativeURL
		if of == "" {
			return fmt.Errorf("no description of %s, only of %d others", v, len(root.Paths))
		}
		if out, err := s.Kubectl(ctx, "get", "--raw", of); err != nil || !strings.Contains(out, `"openapi":"3.0.0"`) {
			return fmt.Errorf("the description of %s is %.200s, %w", v, out, err)
		}
	}
	return nil
}

// The API server describes the resources of Kubernetes, of kelp and of aggregated APIs, in both
// versions of OpenAPI.
func TestOpenAPIDescribesAllResources(t *testing.T) {
	s := sharedServer(t)
	s.awaitDeployments(t, "kube-system", 1, ready)
	// The API server retries aggregated APIs after a minute.
	hosts.Eventually(t, 3*soon, "all groups have a description", func(ctx context.Context) error {
		return s.checkOpenAPI(ctx, "api/v1", "apis/apps/v1", "apis/apiextensions.k8s.io/v1", "apis/apiregistration.k8s.io/v1", "apis/kelp.io/v1", "apis/metrics.k8s.io/v1beta1")
	})
	out := s.kubectl(t, "get", "--raw", "/openapi/v2")
	for _, want := range []string{"io.k8s.api.core.v1.Pod", "io.k8s.api.apps.v1.Deployment", "io.kelp.v1.Snapshot", "/apis/metrics.k8s.io/v1beta1/nodes"} {
		if !strings.Contains(out, `"`+want+`"`) {
			t.Errorf("OpenAPI version 2 does not describe %s", want)
		}
	}
	if out := s.kubectl(t, "explain", "deployment.spec.replicas"); !strings.Contains(out, "Number of desired pods") {
		t.Errorf("kubectl explain printed %s", out)
	}
}

// kelp and its node report their versions, and no placeholders.
func TestVersionIsStamped(t *testing.T) {
	s := sharedServer(t)
	kubernetes, containerd := moduleVersion("k8s.io/kubernetes"), moduleVersion("github.com/containerd/containerd/v2")
	if v := s.run(t, "kelp --version"); !strings.Contains(v, "kubernetes "+kubernetes) {
		t.Errorf("kelp --version printed %q", v)
	}
	info := s.node(t).Status.NodeInfo
	if !strings.HasPrefix(info.KubeletVersion, kubernetes) {
		t.Errorf("the kubelet version is %q", info.KubeletVersion)
	}
	if !strings.HasPrefix(info.ContainerRuntimeVersion, "containerd://"+containerd[1:]) && !strings.HasPrefix(info.ContainerRuntimeVersion, "containerd://"+containerd) {
		t.Errorf("the runtime version is %q", info.ContainerRuntimeVersion)
	}
}

// The log of a first start fits on one screen.
func TestStartLogIsShort(t *testing.T) {
	needHosts(t, 1)
	s := ownServer(t, specNamed("log"), "")
	s.start(t)
	if err := s.checkOpenAPI(t.Context(), "api/v1", "apis/apps/v1"); err != nil { // at once
		t.Error(err)
	}
	lines := strings.Split(s.log(t), "\n")
	// On a busy machine some requests time out and cause warnings.
	expected := slices.DeleteFunc(slices.Clone(lines), func(line string) bool { return strings.Contains(line, " WARNING ") })
	if len(expected) >= 55 || len(lines) >= 90 {
		t.Errorf("the log has %d lines, %d of them without warnings; want fewer than 90 and 55:\n%s", len(lines), len(expected), strings.Join(lines, "\n"))
	}
	for _, component := range []string{"datastore", "apiserver", "containerd", "kubelet"} {
		if !strings.Contains(strings.Join(lines, "\n"), component) {
			t.Errorf("the log does not mention %s", component)
		}
	}

	s.stopKelp(t)
	s.write(t, "/etc/kelp/config.yaml", "log: {format: json}\n")
	s.start(t)
	ready := map[string]bool{}
	for _, line := range strings.Split(s.run(t, "journalctl --sync; journalctl -o cat --no-pager _SYSTEMD_UNIT=kelp.service _SYSTEMD_INVOCATION_ID=$(systemctl show --property=InvocationID --value kelp)"), "\n") {
		if strings.Contains(line, `"logger":"etcd-client"`) {
			continue // the etcd client has its own logger, for retries on a busy machine
		}
		var entry struct{ Time, Level, Msg, Component string }
		if err := json.Unmarshal([]byte(line), &entry); err != nil || entry.Time == "" || entry.Level == "" || entry.Msg == "" {
			t.Errorf("with log.format json, the log contains the line %q (%v)", line, err)
		}
		ready[entry.Component] = ready[entry.Component] || entry.Msg == "ready"
	}
	if !ready["apiserver"] || !ready["kubelet"] {
		t.Errorf("the JSON log does not contain that apiserver and kubelet are ready, only %v", ready)
	}
}
