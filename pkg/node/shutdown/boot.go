package shutdown

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/containerd/log"
	"github.com/miekg/dns"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	cri "k8s.io/cri-api/pkg/apis/runtime/v1"
	kubelettypes "k8s.io/kubelet/pkg/types"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"
	kubecontainer "k8s.io/kubernetes/pkg/kubelet/container"

	"github.com/kelp-project/kelp/pkg/internal/poll"
)

const (
	// headStart is how long other pods wait for DNS and the gateway after a boot, at most.
	headStart = 10 * time.Second
	// queryTimeout is short, because queries to the previous address of CoreDNS are lost.
	queryTimeout = 300 * time.Millisecond
)

// startOrder delays the sandboxes of applications. The kubelet starts all pods at once, whatever their
// priority, and creates the log directory NAMESPACE_NAME_UID of each right before its sandbox.
type startOrder struct {
	kubecontainer.OSInterface
	wait func()
}

// MkdirAll creates a directory. For that of an application's pod, it waits first.
func (s startOrder) MkdirAll(path string, mode os.FileMode) error {
	parts := strings.Split(filepath.Base(path), "_")
	if len(parts) == 3 && !slices.Contains([]string{"kube-system", "kelp-gateway"}, parts[0]) {
		s.wait()
	}
	return s.OSInterface.MkdirAll(path, mode)
}

// startsFirst reports whether a pod is DNS or the gateway, and is older than this run of the kubelet.
func startsFirst(pod *corev1.Pod, kubeletStart time.Time) bool {
	if pod.DeletionTimestamp != nil || podutil.IsPodTerminal(pod) || pod.CreationTimestamp.After(kubeletStart) {
		return false
	}
	return lingers(pod.Namespace, pod.Spec.Containers[0].Name)
}

// awaitFirstPods returns when those pods run again, and DNS responds. Without the API, static pods do not wait.
func (c *Coordinator) awaitFirstPods(ctx context.Context, kubeletStart time.Time) {
	ctx, cancel := context.WithTimeout(ctx, headStart)
	defer cancel()
	pods, err := podsOf(ctx, c.client, c.opts.Node)
	if err != nil {
		return
	}
	pods = slices.DeleteFunc(pods, func(pod *corev1.Pod) bool { return !startsFirst(pod, kubeletStart) })
	err = untilContainers(ctx, c.opts.ContainerdSocket, func(_ cri.RuntimeServiceClient, running []*cri.Container) error {
		for _, pod := range pods {
			belongs := func(c *cri.Container) bool { return kubelettypes.GetPodUID(c.Labels) == string(pod.UID) }
			if !slices.ContainsFunc(running, belongs) {
				return fmt.Errorf("pod %s does not run", pod.Name)
			}
		}
		return nil
	})
	hasDNS := slices.ContainsFunc(pods, func(pod *corev1.Pod) bool { return pod.Namespace == metav1.NamespaceSystem })
	if err == nil && hasDNS && len(c.opts.ClusterDNS) > 0 {
		err = poll.Forever(ctx, c.resolve)
	}
	if err != nil {
		log.G(ctx).WithError(err).Info("starting pods before DNS and the gateway")
	}
}

// resolve looks up a name through the DNS Service, which gets the new address of CoreDNS only some
// seconds after its container has started.
func (c *Coordinator) resolve(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	name := dns.Fqdn("kubernetes.default.svc." + c.opts.ClusterDomain)
	server := netip.AddrPortFrom(c.opts.ClusterDNS[0], 53)
	response, err := dns.ExchangeContext(ctx, new(dns.Msg).SetQuestion(name, dns.TypeA), server.String())
	if err != nil {
		return fmt.Errorf("resolve %s: %w", name, err)
	}
	if response.Rcode != dns.RcodeSuccess { // a cluster with only IPv6 succeeds without an answer
		return fmt.Errorf("resolve %s: %s", name, dns.RcodeToString[response.Rcode])
	}
	return nil
}
