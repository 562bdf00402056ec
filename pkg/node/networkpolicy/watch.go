package networkpolicy

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"reflect"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/cache"
)

// clusterWatch watches the pods and namespaces of the cluster.
type clusterWatch struct {
	changes *queue
	stop    func()
}

// notTerminated selects pods that have not terminated: others may have the addresses of
// terminated pods.
const notTerminated = "status.phase!=Succeeded,status.phase!=Failed"

// watchCluster starts the watches. It returns when changes contains all existing objects.
func watchCluster(ctx context.Context, client kubernetes.Interface, e *Enforcer) (*clusterWatch, error) {
	ctx, cancel := context.WithCancel(ctx)
	namespaces := informers.NewSharedInformerFactoryWithOptions(client, 0, informers.WithTransform(trimMetadata))
	pods := informers.NewSharedInformerFactoryWithOptions(client, 0, informers.WithTransform(trimPod),
		informers.WithTweakListOptions(func(o *metav1.ListOptions) { o.FieldSelector = notTerminated }))
	w := &clusterWatch{changes: &queue{}}
	w.stop = func() {
		cancel()
		pods.Shutdown()
		namespaces.Shutdown()
	}
	allPods, err := pods.Core().V1().Pods().Informer().AddEventHandler(handler(equalPod, func(p *corev1.Pod, deleted bool) {
		pod := convertPod(p, e.cfg.Node.Name)
		if deleted {
			pod = nil
		}
		e.queueChange(w.changes, func(s *state) { s.setKnownPod(p.Namespace, p.Name, pod) })
	}))
	if err != nil {
		w.stop()
		return nil, fmt.Errorf("watch pods: %w", err)
	}
	allNamespaces, err := namespaces.Core().V1().Namespaces().Informer().AddEventHandler(handler(equalLabels, func(n *corev1.Namespace, deleted bool) {
		set := n.Labels
		if deleted {
			set = nil
		}
		e.queueChange(w.changes, func(s *state) { s.setLabels(n.Name, set) })
	}))
	if err != nil {
		w.stop()
		return nil, fmt.Errorf("watch namespaces: %w", err)
	}
	pods.StartWithContext(ctx)
	namespaces.StartWithContext(ctx)
	if !cache.WaitForCacheSync(ctx.Done(), allNamespaces.HasSynced, allPods.HasSynced) {
		w.stop()
		return nil, errors.New("stopped while listing pods and namespaces")
	}
	return w, nil
}

// handler calls changed for each object that is added, updated or deleted, except for
// updates between equal objects.
func handler[T any](equal func(a, b any) bool, changed func(o T, deleted bool)) cache.ResourceEventHandler {
	call := func(o any, deleted bool) {
		if last, ok := o.(cache.DeletedFinalStateUnknown); ok {
			o = last.Obj
		}
		if object, ok := o.(T); ok {
			changed(object, deleted)
		}
	}
	return cache.ResourceEventHandlerFuncs{
		AddFunc: func(o any) { call(o, false) },
		UpdateFunc: func(a, b any) {
			if !equal(a, b) {
				call(b, false)
			}
		},
		DeleteFunc: func(o any) { call(o, true) },
	}
}

func equalPolicy(a, b any) bool {
	x, isX := a.(*networkingv1.NetworkPolicy)
	y, isY := b.(*networkingv1.NetworkPolicy)
	return isX && isY && reflect.DeepEqual(x.Spec, y.Spec)
}

func equalLabels(a, b any) bool {
	x, errX := meta.Accessor(a)
	y, errY := meta.Accessor(b)
	return errX == nil && errY == nil && reflect.DeepEqual(x.GetLabels(), y.GetLabels())
}

func equalPod(a, b any) bool {
	x, isX := a.(*corev1.Pod)
	y, isY := b.(*corev1.Pod)
	return isX && isY && equalLabels(x, y) && reflect.DeepEqual(x.Status, y.Status) && reflect.DeepEqual(x.Spec, y.Spec)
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
