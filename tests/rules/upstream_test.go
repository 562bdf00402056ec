package rules

import (
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
)

// tie is a text in upstream's source that kelp depends on.
type tie struct {
	upstream string // import path below k8s.io, and file
	text     string
	// copied is whether kelp's file has the text, too. Otherwise it is the reason for kelp's code.
	copied bool
}

// ties lists them by kelp's file.
var ties = map[string][]tie{
	"pkg/admin/checks/workloads/mounters.go": {
		{"mount-utils/mount_linux.go", `Mounting arguments: %s\nOutput: %s`, false},
		{"kubernetes/pkg/volume/csi/csi_client.go", "not found in the list of registered CSI drivers", true},
		{"kubernetes/pkg/volume/csi/csi_attacher.go", "timed out waiting for external-attacher of", true},
	},
	"pkg/controlplane/apiserver/hooks.go": {
		{"kubernetes/pkg/registry/rbac/rest/storage_rbac.go", "wait.Poll(1*time.Second", false},
		{"kubernetes/pkg/registry/rbac/rest/storage_rbac.go", "ClusterRoleBindingsToSplit: bootstrappolicy.ClusterRoleBindingsToSplit(), }", false},
		{"kubernetes/pkg/registry/scheduling/rest/storage_scheduling.go", "wait.Poll(1*time.Second", false},
		{"kubernetes/plugin/pkg/auth/authorizer/rbac/bootstrappolicy/policy.go", `{ "admin": "system:aggregate-to-admin", "edit": "system:aggregate-to-edit", "view": "system:aggregate-to-view", }`, false},
		{"kubernetes/plugin/pkg/auth/authorizer/rbac/bootstrappolicy/policy.go", `{ case "system:public-info-viewer": bindingsToSplit["system:discovery"] = defaultClusterRoleBinding }`, false},
	},
	"pkg/controlplane/apiserver/retryhooks.go": {{"kubernetes/pkg/registry/core/rest/storage_core.go", `"start-service-ip-repair-controllers"`, true}},
	"pkg/controlplane/apiserver/component.go":  {{"kube-aggregator/pkg/apiserver/apiserver.go", `apiservice-discovery-controller"`, true}},
	"pkg/controlplane/apiserver/priority.go":   {{"apiextensions-apiserver/pkg/apiserver/customresource_discovery_controller.go", "(version), 1000, 100)", false}},
	"pkg/controlplane/apiserver/encryption.go": {
		{"apiserver/pkg/server/options/encryptionconfig/metrics/metrics.go", "encryption_config_controller", true},
		{"apiserver/pkg/server/options/encryptionconfig/metrics/metrics.go", `last_config_info"`, true},
		{"apiserver/pkg/server/options/encryptionconfig/metrics/metrics.go", `"hash"`, true},
	},
	"pkg/controlplane/apiserver/ignored.go": {
		{"apiserver/pkg/server/options/audit.go", "no events will be recorded for log backend", false},
		{"apiserver/pkg/server/options/audit.go", "no events will be recorded for webhook backend", false},
		{"apiserver/pkg/server/options/etcd.go", "Dropping watch-cache-size for", false},
		{"apiserver/pkg/server/options/etcd.go", "Watch caches are sized automatically. This flag is no-op", false},
		{"apiserver/pkg/authentication/token/tokenfile/tokenfile.go", `klog.Warningf("empty token has been found`, false},
		{"apiserver/pkg/authentication/token/tokenfile/tokenfile.go", `klog.Warningf("duplicate token has been found`, false},
		{"kubernetes/pkg/controlplane/apiserver/server.go", "ServiceAccountIssuerDiscovery endpoints. Endpoints will not be", false},
		{"kubernetes/pkg/kubeapiserver/options/authentication.go", "Resetting AnonymousAuth to false", false},
		{"kubernetes/pkg/kubeapiserver/options/authentication.go", "is shorter than the overall cache ttl", false},
	},
	"pkg/controlplane/controllermanager/component.go": {
		{"kubernetes/cmd/kube-controller-manager/app/controllermanager.go", `cache.NewInformerName("kube-controller-manager")`, false},
	},
	"pkg/controlplane/controllermanager/policystatus.go": {
		{"kubernetes/cmd/kube-controller-manager/app/validatingadmissionpolicystatus.go", "schemaResolver := resolver.NewDefinitionsSchemaResolver(", false},
	},
	"pkg/node/shutdown/attach.go": {
		{"kubernetes/pkg/kubelet/nodeshutdown/nodeshutdown_manager_linux.go", `"Shutdown manager detected shutdown event"`, true},
		{"kubernetes/pkg/kubelet/nodeshutdown/nodeshutdown_manager_linux.go", `"Shutdown manager detected shutdown cancellation"`, true},
		{"kubernetes/pkg/kubelet/nodeshutdown/nodeshutdown_manager_linux.go", `cancellation") } m.nodeShuttingDownMutex.Lock()`, false},
	},
	"pkg/node/shutdown/boot.go": {
		{"kubernetes/pkg/kubelet/kuberuntime/kuberuntime_sandbox.go", "m.osInterface.MkdirAll(podSandboxConfig.LogDirectory", false},
		{"kubernetes/pkg/kubelet/kuberuntime/kuberuntime_container.go", "m.osInterface.MkdirAll(logDir", false},
	},
	"pkg/node/kubelet/volumes_register.go": {{"kubernetes/pkg/kubelet/util/manager/watch_based_manager.go", ` not registered"`, true}},
	"pkg/process/expected.go": {
		{"apimachinery/pkg/api/errors/errors.go", "the server is currently unable to handle the request", true},
		{"apimachinery/pkg/watch/mux.go", "broadcaster already stopped", true},
		{"apiserver/pkg/endpoints/filters/authentication.go", "Unable to authenticate the request", true},
		{"kubernetes/pkg/controlplane/controller/kubernetesservice/controller.go", "Found stale data, removed previous endpoints", true},
		{"apiserver/pkg/registry/generic/registry/store.go", "the object has been modified; please apply your changes to the latest version", true},
		{"apiserver/pkg/server/dynamiccertificates/configmap_cafile_content.go", "missing content for CA bundle", true},
		{"apiserver/pkg/util/proxy/proxy.go", "no endpoints available for service", true},
		{"client-go/discovery/aggregated_discovery.go", "stale GroupVersion discovery", true},
		{"client-go/discovery/discovery_client.go", "unable to retrieve the complete list of server APIs", true},
		{"component-base/metrics/options.go", "The manifest file is empty, ignoring", true},
		{"component-helpers/apimachinery/lease/controller.go", "Failed to ensure lease exists, will retry", true},
		{"kube-aggregator/pkg/controllers/openapiv3/controller.go", "loading OpenAPI spec for", true},
		{"kubernetes/cmd/kubelet/app/server.go", "Failed to set rlimit on max file handles", true},
		{"kubernetes/pkg/controller/util/consistency/consistency.go", "is not as new as written version", true},
		{"kubernetes/pkg/kubelet/checkpointmanager/errors/errors.go", "checkpoint is not found", true},
		{"kubernetes/pkg/kubelet/cm/container_manager_linux.go", "Failed to ensure process in container with oom score", true},
		{"kubernetes/pkg/kubelet/cm/devicemanager/manager.go", "Failed to read data from checkpoint", true},
		{"kubernetes/pkg/kubelet/eviction/eviction_manager.go", "failed to check if we have separate container filesystem", true},
		{"kubernetes/pkg/kubelet/kubelet.go", "Stats initialization may not have completed yet", true},
		{"kubernetes/pkg/kubelet/kubelet.go", "node is not registered yet", true},
		{"kubernetes/pkg/kubelet/kubelet_node_status.go", "Error updating node status, will retry", true},
		{"kubernetes/pkg/kubelet/kubelet_pods.go", "failed to read memory cgroup", true},
		{"kubernetes/pkg/kubelet/pleg/generic.go", "pleg has yet to be successful", true},
		{"kubernetes/pkg/kubelet/runtime.go", "runtime status check may not have completed yet", true},
		{"kubernetes/pkg/kubelet/server/stats/summary_sys_containers.go", "Failed to get system container stats", true},
		{"kubernetes/pkg/proxy/nftables/proxier.go", "Failed to list existing sets", true},
		{"kubernetes/pkg/volume/csi/csi_plugin.go", "CSINode is not yet initialized", true},
	},
}

var listPackages = sync.OnceValues(func() ([]byte, error) {
	list := exec.Command("go", "list", "-deps", "-f={{.ImportPath}} {{.Dir}}", "./cmd/kelp")
	list.Dir = root
	list.Stderr = os.Stderr
	return list.Output()
})

// linked returns the directories of the packages in the binary, by import path.
func linked(t *testing.T) map[string]string {
	t.Helper()
	out, err := listPackages()
	if err != nil {
		t.Fatal(err)
	}
	dirs := map[string]string{}
	for line := range strings.Lines(string(out)) {
		name, dir, _ := strings.Cut(strings.TrimSpace(line), " ")
		dirs[name] = dir
	}
	return dirs
}

// squeezed returns the text of a file, with one space in the place of all white space.
func squeezed(t *testing.T, dir, file string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(dir, file))
	if err != nil {
		t.Error(err)
	}
	return strings.Join(strings.Fields(string(text)), " ")
}

func TestUpstreamSource(t *testing.T) {
	t.Parallel()
	dirs := linked(t)
	for file, list := range ties {
		own := squeezed(t, root, file)
		for _, tie := range list {
			if !strings.Contains(squeezed(t, dirs["k8s.io/"+path.Dir(tie.upstream)], path.Base(tie.upstream)), tie.text) {
				t.Errorf("k8s.io/%s no longer has %q: adapt %s, or delete what it no longer needs", tie.upstream, tie.text, file)
			}
			if tie.copied && !strings.Contains(own, tie.text) {
				t.Errorf("%s no longer has %q: update the list in this test", file, tie.text)
			}
		}
	}
}

// The log entries of a package that has moved would lose their component.
func TestPackagesOfComponentsAreLinked(t *testing.T) {
	t.Parallel()
	var packages []string
	for name := range linked(t) {
		packages = append(packages, name+"/")
	}
	rows := regexp.MustCompile(`\{(own \+ )?"([^"]+)", names\.`).FindAllStringSubmatch(squeezed(t, root, "pkg/process/caller.go"), -1)
	if len(rows) == 0 {
		t.Fatal("pkg/process/caller.go lists no packages")
	}
	for _, row := range rows {
		prefix := row[2] + "/"
		if row[1] != "" {
			prefix = module + prefix
		}
		if !slices.ContainsFunc(packages, func(name string) bool { return strings.HasPrefix(name, prefix) }) {
			t.Errorf("pkg/process/caller.go lists %s, which kelp does not contain", prefix)
		}
	}
}
