package process

import (
	"runtime"
	"strings"

	"github.com/kelp-project/kelp/pkg/apis/names"
)

// componentKey is the log field with the name of the component.
const componentKey = "component"

// own is the prefix of kelp's packages.
const own = "github.com/kelp-project/kelp/"

// components maps packages to the components that they belong to.
//
// Upstream (Kubernetes 1.37) logs in many places without a context. Remove it when all of them have
// one. TestPackagesOfComponentsAreLinked finds the packages in the binary.
var components = []struct{ path, component string }{
	{"k8s.io/kubernetes/pkg/kubelet", names.Kubelet},
	{"k8s.io/kubernetes/cmd/kubelet", names.Kubelet},
	{"k8s.io/kubernetes/pkg/volume", names.Kubelet},
	{"k8s.io/kubelet", names.Kubelet},
	{"github.com/google/cadvisor", names.Kubelet},
	{"k8s.io/kubernetes/pkg/proxy", names.KubeProxy},
	{"k8s.io/kubernetes/cmd/kube-proxy", names.KubeProxy},
	{"sigs.k8s.io/knftables", names.KubeProxy},
	{"k8s.io/kubernetes/pkg/scheduler", names.Scheduler},
	{"k8s.io/kubernetes/cmd/kube-scheduler", names.Scheduler},
	{"k8s.io/kubernetes/pkg/controller", names.ControllerManager},
	{"k8s.io/kubernetes/cmd/kube-controller-manager", names.ControllerManager},
	{"k8s.io/controller-manager", names.ControllerManager},
	{"k8s.io/kubernetes/pkg/controlplane", names.APIServer},
	{"k8s.io/kubernetes/cmd/kube-apiserver", names.APIServer},
	{"k8s.io/kubernetes/pkg/registry", names.APIServer},
	{"k8s.io/kubernetes/pkg/kubeapiserver", names.APIServer},
	{"k8s.io/apiserver", names.APIServer},
	{"k8s.io/kube-aggregator", names.APIServer},
	{"k8s.io/apiextensions-apiserver", names.APIServer},
	{"github.com/k3s-io/kine", names.Datastore},
	{"go.etcd.io/etcd/server", names.Datastore},
	{"github.com/containerd/containerd", names.Containerd},
	{"github.com/flannel-io/flannel", names.Network},
	{own + "pkg/controlplane/apiserver", names.APIServer},
	{own + "pkg/controlplane/controllermanager", names.ControllerManager},
	{own + "pkg/controlplane/scheduler", names.Scheduler},
	{own + "pkg/node/containerd", names.Containerd},
	{own + "pkg/node/network", names.Network},
	{own + "pkg/node/kubelet", names.Kubelet},
	{own + "pkg/node/proxy", names.KubeProxy},
	{own + "pkg/datastore", names.Datastore},
	{own + "pkg/addons/manifests", names.Manifests},
	{own + "pkg/addons/servicelb", names.ServiceLB},
	{own + "pkg/addons/helm", names.Helm},
	{own + "pkg/volumes/provision", names.LocalStorage},
	{own + "pkg/gateway/ingress", names.Ingress},
	{own + "pkg/gateway/gatewayapi", names.GatewayAPI},
	{"sigs.k8s.io/sig-storage-lib-external-provisioner", names.LocalStorage},
	{own + "pkg/node/images", names.Images},
	{own + "pkg/controlplane/listener", names.APIListener},
	{own + "pkg/cluster/join", names.JoinAPI},
	{own + "pkg/cluster/token", names.JoinAPI},
	{own + "pkg/cluster/registry", names.MachineRegistry},
	{own + "pkg/cluster/users", names.UserCertificates},
	{own + "pkg/cluster/tunnel", names.Tunnel},
	{own + "pkg/cluster/loadbalancer", names.LoadBalancer},
	{own + "pkg/node/networkpolicy", names.NetworkPolicy},
}

// caller returns the component of the innermost calling function that belongs to one. It returns
// "kubernetes" if only shared libraries such as client-go are on the stack.
func caller() string {
	found := "kubernetes"
	onStack(func(function string) bool {
		component := componentOf(function)
		if component != "" {
			found = component
		}
		return component != ""
	})
	return found
}

// onStack reports whether is returns true for one of the calling functions. It starts with the
// innermost one.
func onStack(is func(function string) bool) bool {
	var pcs [64]uintptr
	frames := runtime.CallersFrames(pcs[:runtime.Callers(2, pcs[:])])
	for {
		frame, more := frames.Next()
		if is(frame.Function) {
			return true
		}
		if !more {
			return false
		}
	}
}

// componentOf returns the component that a function belongs to, or "".
func componentOf(function string) string {
	for _, c := range components {
		if rest, ok := strings.CutPrefix(function, c.path); ok && strings.IndexAny(rest, "./") == 0 {
			return c.component
		}
	}
	return ""
}
