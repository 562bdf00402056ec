package proxy

import (
	"context"
	"net/netip"
	"time"

	"github.com/containerd/log"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
	"k8s.io/utils/ptr"

	"github.com/kelp-project/kelp/pkg/internal/kubewatch"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// InPodCIDR reports whether a pod of a node can have an address. An EndpointSlice can claim that of
// any address, also of another tenant's pod elsewhere.
type InPodCIDR func(node string, address netip.Addr) bool

// headless ends the connections to pods of headless Services that are gone for good. Their clients connect
// to the pods themselves, and kube-proxy does not watch their EndpointSlices.
type headless struct {
	client    kubernetes.Interface
	avoided   AvoidedNodes
	inPodCIDR InPodCIDR
	doubts    map[netip.Addr]doubt
}

// run watches these slices only while a node is avoided, or an endpoint is in doubt.
func (h *headless) run(ctx context.Context) {
	if err := removeStandIns(); err != nil {
		log.G(ctx).WithError(err).Warn("failed to remove routes for pods that are gone")
	}
	for ctx.Err() == nil {
		nodes, changed := h.avoided()
		if len(nodes) > 0 {
			h.watch(ctx)
			continue
		}
		select {
		case <-ctx.Done():
		case <-changed:
		}
	}
}

func (h *headless) watch(ctx context.Context) {
	factory := informers.NewSharedInformerFactoryWithOptions(h.client, 0, informers.WithTweakListOptions(func(o *metav1.ListOptions) {
		o.LabelSelector = corev1.IsHeadlessService
	}))
	slices := factory.Discovery().V1().EndpointSlices()
	var watches kubewatch.Group
	kubewatch.Notify(&watches, slices.Informer(), func() {}) // the loop also follows the nodes and the time
	watches.Start(ctx, factory)
	defer watches.Stop()
	h.doubts = map[netip.Addr]doubt{}
	ended := sets.New[netip.Addr]()
	for ; ctx.Err() == nil; poll.Pause(ctx, time.Second) {
		nodes, _ := h.avoided()
		list, _ := slices.Lister().List(labels.Everything()) // a cache returns no error
		if gone := h.gone(list, nodes, time.Now()).Difference(ended); len(gone) > 0 {
			ended = ended.Union(gone)
			if err := endDirect(ctx, gone); err != nil {
				log.G(ctx).WithError(err).Warn("failed to end connections to pods that are gone")
			}
		}
		if len(nodes)+len(h.doubts) == 0 {
			return
		}
	}
}

// gone notes the pods on avoided nodes, and returns those of them that have ended.
func (h *headless) gone(list []*discoveryv1.EndpointSlice, avoided sets.Set[string], now time.Time) sets.Set[netip.Addr] {
	lasting := sets.New[netip.Addr]()
	for _, slice := range list {
		for address, e := range endpointsOf(slice) {
			node := ptr.Deref(e.NodeName, "")
			if avoided.Has(node) && h.inPodCIDR(node, address) {
				h.doubts[address] = doubt{node: node}
			}
			if !avoided.Has(node) || !ptr.Deref(e.Conditions.Terminating, false) {
				lasting.Insert(address)
			}
		}
	}
	gone := sets.New[netip.Addr]()
	for address, d := range h.doubts {
		d, open := d.at(now, avoided)
		h.doubts[address] = d
		if open && !lasting.Has(address) {
			gone.Insert(address)
		}
		if !open || gone.Has(address) {
			delete(h.doubts, address)
		}
	}
	return gone
}
