package servicelb

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/containerd/log"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
)

// sync updates the status of all Services. It reports whether a Service waits or has waited for a port.
func (c *Controller) sync(ctx context.Context) (waiting bool, err error) {
	v, err := c.view()
	if err != nil {
		return false, err
	}
	c.settled.check(v.nodes)
	v.settled = c.settled.addresses
	decisions := decide(v)
	var awaited map[string]bool
	if nodes := unknown(decisions); len(nodes) > 0 {
		var found map[string]usage
		found, awaited = c.reports.of(ctx, nodes)
		v.reports, v.listening = map[string]inUse{}, map[string][]Port{}
		for node, u := range found {
			v.reports[node], v.listening[node] = u.users, u.listening
		}
		decisions = decide(v)
	}
	problems := []error{c.announce(ctx, v, decisions)}
	next := make(map[*corev1.Service][]string, len(decisions))
	for s, d := range decisions {
		waiting = waiting || !d.complete()
		if c.settled.has(s, d) || hasStatus(s, d) {
			if d.complete() {
				next[s] = d.addresses
			}
			continue
		}
		if meta.IsStatusConditionTrue(s.Status.Conditions, corev1.LoadBalancerPortsError) && slices.ContainsFunc(d.unknown, func(node string) bool { return awaited[node] }) {
			continue // the condition would disappear and return with each slow report
		}
		// After a conflict the loop runs again with the newer Service.
		if err := c.write(ctx, s, d); err != nil && !apierrors.IsNotFound(err) && !apierrors.IsConflict(err) {
			problems = append(problems, err)
		}
	}
	c.settled.addresses = next
	return waiting, errors.Join(problems...)
}

// unknown returns the nodes whose ports in use must be known for a decision. It is empty if no
// Service is new or has waited.
func unknown(decisions map[*corev1.Service]decision) []string {
	var nodes []string
	for _, d := range decisions {
		nodes = append(nodes, d.unknown...)
	}
	slices.Sort(nodes)
	return slices.Compact(nodes)
}

func (c *Controller) view() (view, error) {
	all, err := c.services.List(labels.Everything())
	if err != nil {
		return view{}, err
	}
	v := view{slices: c.slicesOf, reserved: ownPorts(c.cfg), nodePorts: c.cfg.Network.ServiceNodePortRange, addresses: c.cfg.Network.LoadBalancerAddresses}
	v.allocated = inUse{}
	for _, s := range all {
		v.allocated.claimNodePorts(s)
		if apis.SelectsServiceLB(s) {
			v.services = append(v.services, s)
		}
	}
	v.nodes, err = c.nodes.List(labels.Everything())
	return v, err
}

func (c *Controller) slicesOf(namespace, service string) []*discoveryv1.EndpointSlice {
	found, err := c.slices.ByIndex(byService, namespace+"/"+service)
	if err != nil {
		return nil // impossible: the index exists
	}
	slices := make([]*discoveryv1.EndpointSlice, 0, len(found))
	for _, o := range found {
		if s, ok := o.(*discoveryv1.EndpointSlice); ok {
			slices = append(slices, s)
		}
	}
	return slices
}

// hasStatus reports whether a Service has the status for a decision.
func hasStatus(s *corev1.Service, d decision) bool {
	status, _ := statusOf(s, d)
	return equality.Semantic.DeepEqual(status, s.Status)
}

func (c *Controller) write(ctx context.Context, s *corev1.Service, d decision) error {
	status, conflict := statusOf(s, d)
	changed := s.DeepCopy()
	changed.Status = status
	if _, err := c.client.CoreV1().Services(s.Namespace).UpdateStatus(ctx, changed, metav1.UpdateOptions{}); err != nil {
		return fmt.Errorf("update status of service %s/%s: %w", s.Namespace, s.Name, err)
	}
	log.G(ctx).WithField("name", s.Namespace+"/"+s.Name).WithField("address", d.addresses).Debug("updated load balancer addresses")
	if conflict != "" {
		c.warn(ctx, s, meta.FindStatusCondition(status.Conditions, corev1.LoadBalancerPortsError).Reason, conflict)
	}
	if d.ignored != "" && d.ignored != IgnoredRequest(s) {
		c.warn(ctx, s, reasonIgnored, d.ignored)
	}
	return nil
}

func (c *Controller) warn(ctx context.Context, s *corev1.Service, reason, message string) {
	kubeclient.Record(ctx, c.client, kubeclient.Event{
		Object:    corev1.ObjectReference{APIVersion: "v1", Kind: "Service", Namespace: s.Namespace, Name: s.Name, UID: s.UID},
		Warning:   true,
		Reason:    reason,
		Message:   message,
		Component: "servicelb",
	})
}
