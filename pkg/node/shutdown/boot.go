package shutdown

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/containerd/log"
	"github.com/miekg/dns"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	cri "k8s.io/cri-api/pkg/apis/runtime/v1"
	kubelettypes "k8s.io/kubelet/pkg/types"
	podutil "k8s.io/kubernetes/pkg/api/v1/pod"
	kubecontainer "k8s.io/kubernetes/pkg/kubelet/container"

	"github.com/kelp-project/kelp/pkg/internal/poll"
)

const (
	// headStart is how long other pods wait for DNS and the gateway after a boot, at most.
	headStart = 10 * time.Second
	// replicaHeadStart is how long further replicas then wait for the first ones.
	replicaHeadStart = 3 * time.Second
	// queryTimeout is short, because queries to the previous address of CoreDNS are lost.
	queryTimeout = 300 * time.Millisecond
)

// startOrder delays pods. The kubelet starts all at once, whatever their priority. It creates the log
// directory NAMESPACE_NAME_UID right before a sandbox, and one in there before each container.
type startOrder struct {
	kubecontainer.OSInterface
	plan                                   func() bootPlan
	awaitImages, awaitServices, awaitFirst func()
}

func (c *Coordinator) newStartOrder(ctx context.Context, system kubecontainer.OSInterface) startOrder {
	started := time.Now()
	plan := sync.OnceValue(func() bootPlan {
		ctx, cancel := context.WithTimeout(ctx, apiTimeout)
		defer cancel()
		pods, _ := podsOf(ctx, c.client, c.opts.Node) // without the API, static pods do not wait
		return bootPlanFor(pods, started)
	})
	return startOrder{
		OSInterface: system, plan: plan,
		awaitImages:   sync.OnceFunc(func() { c.opts.AwaitImages(ctx) }),
		awaitServices: sync.OnceFunc(func() { c.awaitServices(ctx, plan().services) }),
		awaitFirst:    sync.OnceFunc(func() { c.awaitReady(ctx, slices.Concat(plan().services, plan().first)) }),
	}
}

// MkdirAll creates a directory. For that of a pod or a container, it waits for its turn.
func (s startOrder) MkdirAll(path string, mode os.FileMode) error {
	s.wait(path)
	return s.OSInterface.MkdirAll(path, mode)
}

func (s startOrder) wait(dir string) {
	if namespace, pod := podOf(dir); pod != "" {
		s.awaitSandbox(namespace, pod)
		return
	}
	namespace, pod := podOf(filepath.Dir(dir))
	isOfApplication := pod != "" && !isSystem(namespace)
	if isOfApplication && s.plan().early.Has(pod) {
		s.awaitServices()
	}
}

func (s startOrder) awaitSandbox(namespace string, pod types.UID) {
	s.awaitImages()
	if isSystem(namespace) { // such a static pod must not make the plan before the API responds
		return
	}
	switch plan := s.plan(); {
	case plan.later.Has(pod):
		s.awaitServices()
		s.awaitFirst()
	case !plan.early.Has(pod):
		s.awaitServices()
	}
}

// podOf returns the pod whose log directory this is, or nothing.
func podOf(dir string) (namespace string, pod types.UID) {
	parts := strings.Split(filepath.Base(dir), "_")
	if len(parts) != 3 {
		return "", ""
	}
	return parts[0], types.UID(parts[2])
}

// awaitReady returns when the API shows pods as ready. A status from before the boot names other containers.
func (c *Coordinator) awaitReady(ctx context.Context, pods []*corev1.Pod) {
	ctx, cancel := context.WithTimeout(ctx, replicaHeadStart)
	defer cancel()
	_ = untilContainers(ctx, c.opts.ContainerdSocket, func(_ cri.RuntimeServiceClient, running []*cri.Container) error { // many pods take longer
		runs := func(s corev1.ContainerStatus) bool {
			return slices.ContainsFunc(running, func(c *cri.Container) bool { return strings.HasSuffix(s.ContainerID, c.Id) })
		}
		for len(pods) > 0 {
			pod, err := c.client.CoreV1().Pods(pods[0].Namespace).Get(ctx, pods[0].Name, metav1.GetOptions{ResourceVersion: "0"})
			if err != nil {
				return err
			}
			if !podutil.IsPodReady(pod) || !slices.ContainsFunc(pod.Status.ContainerStatuses, runs) {
				return fmt.Errorf("pod %s is not ready", pod.Name)
			}
			pods = pods[1:]
		}
		return nil
	})
}

// awaitServices returns when the pods of DNS and the gateway run again, and DNS responds.
func (c *Coordinator) awaitServices(ctx context.Context, pods []*corev1.Pod) {
	ctx, cancel := context.WithTimeout(ctx, headStart)
	defer cancel()
	err := untilContainers(ctx, c.opts.ContainerdSocket, func(_ cri.RuntimeServiceClient, running []*cri.Container) error {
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
