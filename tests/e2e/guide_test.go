//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/tests/guide"
	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

const guidePause = "k8s.gcr.io/pause:3.9"

// guidePolicy is an audit policy, which the guide uses but does not contain.
const guidePolicy = `apiVersion: audit.k8s.io/v1
kind: Policy
rules:
- {level: None, resources: [{group: "", resources: [events]}]}
- {level: RequestResponse, verbs: [create], resources: [{group: "", resources: [pods]}]}
- {level: Metadata}
`

// guideFiles returns the unchanged configuration of the guide, by the paths where kelp reads it.
func guideFiles() map[string]string {
	return map[string]string{
		scenario.ConfigFile:                      guideConfig(guide.Command("kube-apiserver"), guide.Command("kube-controller-manager"), guide.Command("etcd")),
		"/etc/kubernetes/audit-policy.yaml":      guidePolicy,
		"/etc/kubernetes/scheduler.yaml":         guide.Block("kube-scheduler.yaml"),
		"/etc/kelp/kubelet.conf.d/guide.conf":    guide.Block("kubelet.yaml"),
		"/etc/kelp/containerd.conf.d/guide.toml": guide.Block("containerd.toml"),
	}
}

// supportedGuideFiles returns the configuration without settings that kelp rejects.
func supportedGuideFiles() map[string]string {
	files := guideFiles()
	files[scenario.ConfigFile] = guideConfig(
		guide.Keep(guide.Command("kube-apiserver"), "bind-address", "client-ca-file", "etcd-cafile", "etcd-certfile", "etcd-keyfile", "etcd-servers", "insecure-port",
			"kubelet-certificate-authority", "kubelet-client-certificate", "kubelet-client-key", "proxy-client-cert-file", "proxy-client-key-file",
			"requestheader-allowed-names", "requestheader-client-ca-file", "service-account-key-file", "service-account-signing-key-file", "tls-cert-file", "tls-private-key-file"),
		guide.Keep(guide.Command("kube-controller-manager"), "authentication-kubeconfig", "authorization-kubeconfig", "client-ca-file", "kubeconfig",
			"leader-elect-lease-duration", "leader-elect-renew-deadline", "leader-elect-retry-period", "leader-elect", "pod-eviction-timeout", "port",
			"requestheader-client-ca-file", "root-ca-file", "service-account-private-key-file"),
		guide.Keep(guide.Command("etcd"), "advertise-client-urls", "cert-file", "data-dir", "initial-advertise-peer-urls", "initial-cluster", "key-file",
			"listen-client-urls", "listen-peer-urls", "name", "peer-cert-file", "peer-key-file", "peer-trusted-ca-file", "trusted-ca-file"))
	const scheduler, kubelet, containerd = "/etc/kubernetes/scheduler.yaml", "/etc/kelp/kubelet.conf.d/guide.conf", "/etc/kelp/containerd.conf.d/guide.toml"
	files[scheduler] = strings.NewReplacer("/v1beta3", "/v1", "      defaultConstraints:", "      defaultingType: List\n      defaultConstraints:").
		Replace(guide.Without(files[scheduler], "disabled:", "NodeResourcesLeastAllocated"))
	files[kubelet] = guide.Without(files[kubelet], "metricsBindAddress", "x509:", "clientCAFile", "tlsCertFile", "tlsPrivateKeyFile",
		"containerRuntimeEndpoint", "logging:", "format: json", "verbosity: 2", "PodSecurity", "- kube-reserved", "- system-reserved")
	files[containerd] = guide.Without(files[containerd], "[grpc]", "address =", "registry", "conf_dir")
	return files
}

// guideConfig returns kelp's configuration with the arguments and CIDRs of the guide.
func guideConfig(apiserver, controllerManager, etcd []string) string {
	text := `datastore: {kind: etcd}
network:
  clusterCIDRs: [10.244.0.0/16]
  serviceCIDRs: [10.96.0.0/12]
args:
  scheduler: [--config=/etc/kubernetes/scheduler.yaml]
`
	for _, component := range []struct {
		name    string
		command []string
	}{{"apiserver", apiserver}, {"controllerManager", controllerManager}, {"etcd", etcd}} {
		text += "  " + component.name + ":\n"
		for _, flag := range component.command {
			text += "  - " + strconv.Quote(flag) + "\n"
		}
	}
	return text
}

func writeAll(t *testing.T, s *scenario.Server, files map[string]string) {
	t.Helper()
	for path, text := range files {
		s.MustWriteFile(t, path, text)
	}
}

// The settings that guides to Kubernetes commonly use either work in kelp, or are rejected with their file
// and line.
func TestGuide(t *testing.T) {
	scenario.NeedHosts(t, 1)
	s := scenario.OwnServer(t, scenario.SpecNamed("guide"), "")
	t.Run("unchanged", func(t *testing.T) { guideIsRejected(t, s) })
	files := supportedGuideFiles()
	drop := files["/etc/kelp/containerd.conf.d/guide.toml"]
	// The pause image of the guide is not available offline. The test later tags kelp's with its
	// name.
	files["/etc/kelp/containerd.conf.d/guide.toml"] = guide.Without(drop, guidePause)
	// The host shares the disk of this machine, which may have less free space than the guide wants.
	const kubelet = "/etc/kelp/kubelet.conf.d/guide.conf"
	files[kubelet] = strings.NewReplacer(".available: 15%", ".available: 2%", ".available: 10%", ".available: 1%").Replace(files[kubelet])
	files[scenario.ConfigFile] = strings.Replace(files[scenario.ConfigFile], "  apiserver:\n", "  apiserver:\n  - oidc-client-id=kubernetes\n  - oidc-issuer-url="+absentIssuer+"\n", 1)
	writeAll(t, s, files)
	t.Logf("ready after %s", s.MustStartKelp(t).Round(10*time.Millisecond))
	t.Run("kubelet", func(t *testing.T) { guideKubelet(t, s) })
	t.Run("control plane", func(t *testing.T) { guideControlPlane(t, s) })
	t.Run("etcd", func(t *testing.T) { guideEtcd(t, s) })
	t.Run("audit", func(t *testing.T) { guideAudit(t, s) })
	t.Run("warnings", func(t *testing.T) { guideWarnings(t, s) })
	t.Run("objects", func(t *testing.T) { guideObjects(t, s) })
	s.MustShell(t, "kelp ctr -n k8s.io images tag kelp.local/pause:v1.0.0 "+guidePause)
	s.MustWriteFile(t, "/etc/kelp/containerd.conf.d/guide.toml", drop)
	t.Run("shutdown", func(t *testing.T) { guideShutdown(t, s) })
	t.Run("containerd", func(t *testing.T) { guideContainerd(t, s) })
}

func guideIsRejected(t *testing.T, s *scenario.Server) {
	writeAll(t, s, guideFiles())
	r, err := s.Exec(t.Context(), "", hosts.KelpPath, "server")
	if err != nil || r.Code != 1 {
		t.Fatalf("exit status %d, %v:\n%s%s", r.Code, err, r.Stdout, r.Stderr)
	}
	line := func(text, part string) string {
		return strconv.Itoa(1 + strings.Count(text[:strings.Index(text, part)], "\n"))
	}
	config := guideFiles()[scenario.ConfigFile]
	for _, want := range []string{
		scenario.ConfigFile + ":" + line(config, "insecure-port") + `: kube-apiserver argument "--insecure-port=0": insecure-port was removed in v1.24`,
		scenario.ConfigFile + ":" + line(config, "pod-eviction") + `: kube-controller-manager argument "--pod-eviction-timeout=5m0s": pod-eviction-timeout was removed in v1.27`,
		scenario.ConfigFile + ":" + line(config, "--data-dir") + `: etcd argument "--data-dir=/var/lib/etcd": data-dir is set by kelp; set dataDir instead`,
		"/etc/kubernetes/scheduler.yaml:1: kubescheduler.config.k8s.io/v1beta3 was removed in v1.29",
		"/etc/kubernetes/scheduler.yaml:17: plugin NodeResourcesLeastAllocated was removed in v1.23",
		"guide.conf:21: metricsBindAddress is a field of kube-proxy",
		"guide.toml:16: ",
	} {
		if !strings.Contains(r.Stderr, want) {
			t.Errorf("the errors do not contain %q:\n%s", want, r.Stderr)
		}
	}
	s.MustShell(t, "! test -e /var/lib/kelp/server")
}

func guideKubelet(t *testing.T, s *scenario.Server) {
	var got struct {
		Kubeletconfig struct {
			CgroupDriver, ShutdownGracePeriod, ShutdownGracePeriodCriticalPods, VolumePluginDir string
			NodeStatusReportFrequency                                                           string
			ClusterDNS, EnforceNodeAllocatable                                                  []string
			EvictionHard, EvictionSoft, KubeReserved                                            map[string]string
			ImageGCHighThresholdPercent                                                         int
		}
	}
	text := s.MustKubectl(t, "get", "--raw", "/api/v1/nodes/"+s.Name+"/proxy/configz")
	if err := json.Unmarshal([]byte(text), &got); err != nil {
		t.Fatal(err)
	}
	c := got.Kubeletconfig
	if c.ShutdownGracePeriod != "30s" || c.ShutdownGracePeriodCriticalPods != "10s" || c.EvictionHard["imagefs.available"] != "2%" || c.EvictionSoft["memory.available"] != "300Mi" ||
		c.KubeReserved["memory"] != "128Mi" || c.ImageGCHighThresholdPercent != 85 || c.NodeStatusReportFrequency != "5m0s" || c.CgroupDriver != "systemd" ||
		!slices.Equal(c.ClusterDNS, []string{"10.96.0.10"}) || !strings.HasPrefix(c.VolumePluginDir, "/usr/libexec/") {
		t.Errorf("the kubelet has the configuration %+v", c)
	}
	node := s.Node(t)
	cpu := node.Status.Capacity.Cpu().MilliValue() - node.Status.Allocatable.Cpu().MilliValue()
	memory := node.Status.Capacity.Memory().Value() - node.Status.Allocatable.Memory().Value()
	if cpu != 200 || memory != (128+128+100)<<20 || node.Status.Allocatable.Pods().Value() != 110 {
		t.Errorf("the node reserves %dm CPU and %d bytes of memory, and accepts %s pods", cpu, memory, node.Status.Allocatable.Pods())
	}
	if node.Spec.PodCIDR != "10.244.0.0/24" || node.Labels["kubernetes.io/hostname"] != s.Name || node.Labels["kubernetes.io/os"] != "linux" {
		t.Errorf("the node has the pod CIDR %s and the labels %v", node.Spec.PodCIDR, node.Labels)
	}
	s.AwaitDeployments(t, "kube-system", 1, scenario.Ready)
}

// configz returns the configuration that a component of the control plane reports on its port.
func configz(t *testing.T, s *scenario.Server, port int) string {
	t.Helper()
	return s.MustShell(t, fmt.Sprintf(`umask 077; cd /root
for f in client-certificate client-key; do
	kelp kubectl config view --raw -o jsonpath="{.users[0].user.$f-data}" | base64 -d >$f
done
curl -sfk --max-time 60 --cert client-certificate --key client-key https://127.0.0.1:%d/configz`, port))
}

func guideControlPlane(t *testing.T, s *scenario.Server) {
	for _, want := range []string{`"NodeMonitorGracePeriod":"40s"`, `"ConcurrentGCSyncs":20`, `"ConcurrentDeploymentSyncs":5`, `"bootstrap-signer-controller"`} {
		if text := configz(t, s, 10257); !strings.Contains(text, want) {
			t.Errorf("the configuration of the controller manager does not contain %s:\n%s", want, text)
		}
	}
	for _, want := range []string{`"schedulerName":"default-scheduler"`, `"schedulerName":"gpu-scheduler"`, `"nvidia.com/gpu"`} {
		if text := configz(t, s, 10259); !strings.Contains(text, want) {
			t.Errorf("the configuration of the scheduler does not contain %s:\n%s", want, text)
		}
	}
	if text := s.MustKubectl(t, "api-versions"); !strings.Contains(text, "internal.apiserver.k8s.io/v1alpha1") {
		t.Errorf("alpha APIs are not enabled:\n%s", text)
	}
	if code, _ := s.CurlAPI(t, "/healthz", ""); code != "401" {
		t.Errorf("an anonymous request returned status %s, want 401", code)
	}
	s.Apply(t, `{apiVersion: v1, kind: Pod, metadata: {name: gpu, labels: {app: gpu}}, spec: {schedulerName: gpu-scheduler, terminationGracePeriodSeconds: 1, containers: [{name: c, image: "kelp.local/busybox:v1.35.0", command: [sleep, "1000"]}]}}`)
	s.AwaitPod(t, "default", "app=gpu", scenario.PodUp)
	hosts.Eventually(t, scenario.Soon, "an event of the scheduler that the pod requests", func(ctx context.Context) error {
		scheduler, err := s.Kubectl(ctx, "get", "events", "--field-selector=involvedObject.name=gpu,reason=Scheduled", "-o", "jsonpath={.items[*].reportingComponent}{.items[*].source.component}")
		if err == nil && !strings.Contains(scheduler, "gpu-scheduler") {
			err = fmt.Errorf("the pod was scheduled by %q", scheduler)
		}
		return err
	})
}

func guideEtcd(t *testing.T, s *scenario.Server) {
	text := s.MustShell(t, "curl -sf --max-time 60 --unix-socket /run/kelp/etcd-http.sock http://etcd/metrics")
	if !strings.Contains(text, "\netcd_server_quota_backend_bytes 2.147483648e+09\n") {
		t.Error("etcd does not have the quota of the guide")
	}
}

// guideAudit checks that requests are logged at the levels of the audit policy.
func guideAudit(t *testing.T, s *scenario.Server) {
	s.MustKubectl(t, "create", "configmap", "audited", "--from-literal=a=b")
	type event struct {
		Level         string
		Verb          string
		RequestObject json.RawMessage
		ObjectRef     struct{ Resource, Subresource, Name string }
	}
	find := func(ctx context.Context, resource, name string) (event, error) {
		out, err := s.Run(ctx, "cat", "/var/log/audit.log")
		for line := range strings.Lines(out) {
			var e event
			// The scheduler creates the subresource binding, and that can be logged before the pod.
			if json.Unmarshal([]byte(line), &e) == nil && e.ObjectRef.Resource == resource && e.ObjectRef.Subresource == "" && e.ObjectRef.Name == name && e.Verb == "create" {
				return e, nil
			}
		}
		return event{}, fmt.Errorf("no entry for the creation of %s %s: %w", resource, name, err)
	}
	hosts.Eventually(t, scenario.Soon, "the audit log contains both requests", func(ctx context.Context) error {
		pod, err := find(ctx, "pods", "gpu")
		if err != nil {
			return err
		}
		plain, err := find(ctx, "configmaps", "audited")
		if err == nil && (pod.Level != "RequestResponse" || len(pod.RequestObject) == 0 || plain.Level != "Metadata" || len(plain.RequestObject) > 0) {
			err = fmt.Errorf("the Pod has level %s and the ConfigMap %s", pod.Level, plain.Level)
		}
		return err
	})
	if s.MustShell(t, `test -s /var/log/audit.log; grep -F '"objectRef":{"resource":"events"' /var/log/audit.log | grep -cF '"requestURI":"/api/v1/' || true`) != "0" {
		t.Error("the audit log contains events")
	}
}

// guideObjects checks that the API server accepts the workloads and the autoscaler, and that
// pods for control plane nodes run on this server.
func guideObjects(t *testing.T, s *scenario.Server) {
	autoscaler, err := os.ReadFile("../../examples/autoscaling/cluster-autoscaler.yaml")
	if err != nil {
		t.Fatal(err)
	}
	for _, manifest := range []string{guide.Block("placement.yaml"), string(autoscaler)} {
		if _, err := s.RunInput(t.Context(), manifest, hosts.KelpPath, "kubectl", "create", "--dry-run=server", "--validate=strict", "-f", "-"); err != nil {
			t.Errorf("%v:\n%s", err, manifest)
		}
	}
	s.Apply(t, guide.Block("control-plane-job.yaml"))
	s.MustKubectl(t, "create", "job", "-n", "kube-system", "--from=cronjob/nightly", "now")
	hosts.Eventually(t, scenario.Soon, "the pod of the job is scheduled", func(ctx context.Context) error {
		pods, err := s.Client(t).CoreV1().Pods("kube-system").List(ctx, metav1.ListOptions{LabelSelector: "job-name=now"})
		if err == nil && (len(pods.Items) != 1 || pods.Items[0].Spec.NodeName != s.Name) {
			err = fmt.Errorf("%d pods: %+v", len(pods.Items), pods.Items)
		}
		return err
	})
	s.MustKubectl(t, "delete", "-n", "kube-system", "job/now", "cronjob/nightly", "--wait=false")
}
