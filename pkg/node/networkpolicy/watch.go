package networkpolicy

import (
	"context"
	"errors"
	"net/netip"
	"reflect"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"

	"github.com/kelp-project/kelp/pkg/internal/kubewatch"
)

// clusterWatch watches the pods and namespaces of the cluster.
type clusterWatch struct {
	changes *queue
	watches kubewatch.Group
}

// notTerminated selects pods that have not terminated: others may have the addresses of
// terminated pods.
const notTerminated = "status.phase!=Succeeded,status.phase!=Failed"

// watchCluster starts the watches. It returns when changes contains all existing objects.
func watchCluster(ctx context.Context, client kubernetes.Interface, e *Enforcer) (*clusterWatch, error) {
	namespaces := informers.NewSharedInformerFactoryWithOptions(client, 0, informers.WithTransform(trimMetadata))
	pods := informers.NewSharedInformerFactoryWithOptions(client, 0, informers.WithTransform(trimPod),
		informers.WithTweakListOptions(func(o *metav1.ListOptions) { o.FieldSelector = notTerminated }))
	w := &clusterWatch{changes: &queue{}}
	kubewatch.OnChange(&w.watches, pods.Core().V1().Pods().Informer(), func(before, after *corev1.Pod) {
		if after == nil {
			e.queueChange(w.changes, func(s *state) { s.setKnownPod(before.Namespace, before.Name, nil) })
		} else if before == nil || !equalPod(before, after) {
			pod := convertPod(after, e.cfg.Node.Name)
			e.queueChange(w.changes, func(s *state) { s.setKnownPod(after.Namespace, after.Name, pod) })
		}
	})
	kubewatch.OnChange(&w.watches, namespaces.Core().V1().Namespaces().Informer(), func(before, after *corev1.Namespace) {
		if after == nil {
			e.queueChange(w.changes, func(s *state) { s.setLabels(before.Name, nil) })
		} else if before == nil || !reflect.DeepEqual(before.Labels, after.Labels) {
			e.queueChange(w.changes, func(s *state) { s.setLabels(after.Name, after.Labels) })
		}
	})
	if !w.watches.Start(ctx, pods, namespaces) {
		w.watches.Stop()
		return nil, errors.New("stopped while listing pods and namespaces")
	}
	return w, nil
}

func equalPod(a, b *corev1.Pod) bool {
	return reflect.DeepEqual(a.Labels, b.Labels) && reflect.DeepEqual(a.Status, b.Status) && reflect.DeepEqual(a.Spec, b.Spec)
}

// trimMetadata removes metadata that is not needed here, to save memory.
func trimMetadata(o any) (any, error) {
	if accessor, err := meta.Accessor(o); err == nil {
		accessor.SetManagedFields(nil)
		accessor.SetAnnotations(nil)
	}
	return o, nil
}

// trimPod removes what policies do not refer to, to save memory.
func trimPod(o any) (any, error) {
	p, ok := o.(*corev1.Pod)
	if !ok {
		return o, nil
	}
	kept := &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: p.Namespace, Name: p.Name, UID: p.UID, ResourceVersion: p.ResourceVersion, Labels: p.Labels, CreationTimestamp: p.CreationTimestamp},
		Spec:       corev1.PodSpec{NodeName: p.Spec.NodeName, HostNetwork: p.Spec.HostNetwork},
		Status:     corev1.PodStatus{PodIPs: p.Status.PodIPs},
	}
	var ports []corev1.ContainerPort
	for _, list := range [][]corev1.Container{p.Spec.InitContainers, p.Spec.Containers} {
		for _, c := range list {
			for _, port := range c.Ports {
				if port.Name != "" {
					ports = append(ports, corev1.ContainerPort{Name: port.Name, Protocol: port.Protocol, ContainerPort: port.ContainerPort})
				}
			}
		}
	}
	if len(ports) > 0 {
		kept.Spec.Containers = []corev1.Container{{Ports: ports}}
	}
	return kept, nil
}

// convertPod returns a pod, or nil if it is in the host's network.
func convertPod(p *corev1.Pod, node string) *Pod {
	if p.Spec.HostNetwork {
		return nil
	}
	pod := &Pod{Namespace: p.Namespace, Name: p.Name, Labels: p.Labels, Local: p.Spec.NodeName == node, Created: p.CreationTimestamp.Time}
	for _, a := range p.Status.PodIPs {
		if ip, err := netip.ParseAddr(a.IP); err == nil {
			pod.IPs = append(pod.IPs, ip)
		}
	}
	for _, c := range p.Spec.Containers {
		for _, port := range c.Ports {
			pod.Ports = append(pod.Ports, Port{Name: port.Name, Protocol: port.Protocol, Number: port.ContainerPort})
		}
	}
	return pod
}
