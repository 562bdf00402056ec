package supportbundle

import (
	"reflect"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	storagev1 "k8s.io/api/storage/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// shareable returns objects with only the fields that a support bundle may contain. It copies them
// one by one, so that new fields of Kubernetes are left out. Users put passwords into commands,
// arguments, environment variables, probes and annotations, and messages repeat them.
func shareable(c objects.Cluster) objects.Cluster {
	shared := objects.Cluster{
		Nodes: each(c.Nodes, shareableNode), Pods: each(c.Pods, shareablePod), Events: each(c.Events, shareableEvent),
		Claims: each(c.Claims, shareableClaim), Classes: each(c.Classes, shareableClass), Deployments: each(c.Deployments, shareableDeployment),
		Volumes: each(c.Volumes, shareableVolume),
		Leases: each(c.Leases, func(l *coordinationv1.Lease) coordinationv1.Lease {
			return coordinationv1.Lease{ObjectMeta: shareableMeta(l.ObjectMeta), Spec: l.Spec}
		}),
		DNSSlices: each(c.DNSSlices, func(s *discoveryv1.EndpointSlice) discoveryv1.EndpointSlice {
			return discoveryv1.EndpointSlice{ObjectMeta: shareableMeta(s.ObjectMeta), AddressType: s.AddressType, Endpoints: s.Endpoints, Ports: s.Ports}
		}),
		Addons: each(c.Addons, func(a *apis.Addon) apis.Addon {
			return apis.Addon{TypeMeta: metav1.TypeMeta{Kind: a.Kind}, ObjectMeta: ownMeta(a.ObjectMeta), Spec: a.Spec, Status: a.Status}
		}),
		Snapshots: each(c.Snapshots, func(s *apis.Snapshot) apis.Snapshot {
			return apis.Snapshot{TypeMeta: metav1.TypeMeta{Kind: s.Kind}, ObjectMeta: ownMeta(s.ObjectMeta), Spec: s.Spec, Status: s.Status}
		}),
		Denied: c.Denied, Tunnels: c.Tunnels, Errs: c.Errs,
	}
	if c.DNS != nil {
		shared.DNS = &corev1.Service{ObjectMeta: shareableMeta(c.DNS.ObjectMeta), Spec: c.DNS.Spec}
	}
	return shared
}

func each[T, U any](list []T, copied func(*T) U) []U {
	shared := make([]U, len(list))
	for i := range list {
		shared[i] = copied(&list[i])
	}
	return shared
}

// shareableMeta omits annotations and the content of managed fields.
func shareableMeta(m metav1.ObjectMeta) metav1.ObjectMeta {
	return metav1.ObjectMeta{
		Name: m.Name, Namespace: m.Namespace, UID: m.UID, Labels: m.Labels, Generation: m.Generation,
		CreationTimestamp: m.CreationTimestamp, DeletionTimestamp: m.DeletionTimestamp, Finalizers: m.Finalizers, OwnerReferences: m.OwnerReferences,
		ManagedFields: each(m.ManagedFields, func(f *metav1.ManagedFieldsEntry) metav1.ManagedFieldsEntry {
			return metav1.ManagedFieldsEntry{Manager: f.Manager, Operation: f.Operation, Subresource: f.Subresource, Time: f.Time}
		}),
	}
}

// ownMeta copies the metadata of one of kelp's own types, whose other fields kelp writes.
func ownMeta(m metav1.ObjectMeta) metav1.ObjectMeta {
	return metav1.ObjectMeta{Name: m.Name, Namespace: m.Namespace, Labels: m.Labels, CreationTimestamp: m.CreationTimestamp}
}

// listed is an object of one of kelp's own types in a bundle. It has all keys: a missing spec or status is null.
type listed[Spec, Status any] struct {
	Kind     string            `json:"kind"`
	Metadata metav1.ObjectMeta `json:"metadata"`
	Spec     *Spec             `json:"spec"`
	Status   *Status           `json:"status"`
}

func listAddon(a *apis.Addon) listed[apis.AddonSpec, apis.AddonStatus] {
	return listed[apis.AddonSpec, apis.AddonStatus]{a.Kind, a.ObjectMeta, unlessZero(&a.Spec), unlessZero(&a.Status)}
}

func listSnapshot(s *apis.Snapshot) listed[apis.SnapshotSpec, apis.SnapshotStatus] {
	return listed[apis.SnapshotSpec, apis.SnapshotStatus]{s.Kind, s.ObjectMeta, unlessZero(&s.Spec), unlessZero(&s.Status)}
}

func unlessZero[T any](v *T) *T {
	if reflect.ValueOf(v).Elem().IsZero() {
		return nil
	}
	return v
}

// shareableNode includes the annotations of flannel, which contain its addresses.
func shareableNode(n *corev1.Node) corev1.Node {
	shared := corev1.Node{
		ObjectMeta: shareableMeta(n.ObjectMeta),
		Spec:       corev1.NodeSpec{PodCIDR: n.Spec.PodCIDR, PodCIDRs: n.Spec.PodCIDRs, ProviderID: n.Spec.ProviderID, Unschedulable: n.Spec.Unschedulable, Taints: n.Spec.Taints},
		Status: corev1.NodeStatus{
			Capacity: n.Status.Capacity, Allocatable: n.Status.Allocatable, Conditions: n.Status.Conditions, Addresses: n.Status.Addresses, NodeInfo: n.Status.NodeInfo,
		},
	}
	for key, value := range n.Annotations {
		if strings.HasPrefix(key, "flannel.alpha.coreos.com/") {
			metav1.SetMetaDataAnnotation(&shared.ObjectMeta, key, value)
		}
	}
	return shared
}

// shareableVolume has what ties a volume to its directory. Without that, the report calls it unused.
func shareableVolume(pv *corev1.PersistentVolume) corev1.PersistentVolume {
	shared := corev1.PersistentVolume{ObjectMeta: shareableMeta(pv.ObjectMeta)}
	metav1.SetMetaDataAnnotation(&shared.ObjectMeta, volumedir.NodeAnnotation, volumedir.NodeOf(pv))
	shared.Spec.Local, shared.Spec.HostPath = pv.Spec.Local, pv.Spec.HostPath
	shared.Spec.ClaimRef, shared.Status.Phase = pv.Spec.ClaimRef, pv.Status.Phase
	return shared
}

// clusterReasons are the reasons of events whose messages are about nodes and their network. Other
// messages may repeat fields of pods.
var clusterReasons = []string{"FailedScheduling", "FailedCreatePodSandBox"}

func shareableEvent(v *corev1.Event) corev1.Event {
	o := v.InvolvedObject
	shared := corev1.Event{
		ObjectMeta: shareableMeta(v.ObjectMeta), InvolvedObject: corev1.ObjectReference{Kind: o.Kind, Namespace: o.Namespace, Name: o.Name, UID: o.UID},
		Type: v.Type, Reason: v.Reason, Count: v.Count, FirstTimestamp: v.FirstTimestamp, LastTimestamp: v.LastTimestamp, EventTime: v.EventTime, Series: v.Series,
		Source: v.Source, ReportingController: v.ReportingController, ReportingInstance: v.ReportingInstance,
	}
	if o.Kind == "Node" || slices.Contains(clusterReasons, v.Reason) {
		shared.Message = v.Message
	}
	return shared
}

func shareableClaim(c *corev1.PersistentVolumeClaim) corev1.PersistentVolumeClaim {
	return corev1.PersistentVolumeClaim{
		ObjectMeta: shareableMeta(c.ObjectMeta),
		Spec: corev1.PersistentVolumeClaimSpec{
			AccessModes: c.Spec.AccessModes, StorageClassName: c.Spec.StorageClassName, VolumeName: c.Spec.VolumeName, Resources: corev1.VolumeResourceRequirements{Requests: c.Spec.Resources.Requests},
		},
		Status: corev1.PersistentVolumeClaimStatus{Phase: c.Status.Phase, Capacity: c.Status.Capacity},
	}
}

// shareableClass omits parameters, which may contain credentials.
func shareableClass(c *storagev1.StorageClass) storagev1.StorageClass {
	const isDefault = "storageclass.kubernetes.io/is-default-class"
	shared := storagev1.StorageClass{ObjectMeta: shareableMeta(c.ObjectMeta), Provisioner: c.Provisioner, ReclaimPolicy: c.ReclaimPolicy, VolumeBindingMode: c.VolumeBindingMode}
	if value, ok := c.Annotations[isDefault]; ok {
		metav1.SetMetaDataAnnotation(&shared.ObjectMeta, isDefault, value)
	}
	return shared
}

func shareableDeployment(d *appsv1.Deployment) appsv1.Deployment {
	s := d.Status
	return appsv1.Deployment{
		ObjectMeta: shareableMeta(d.ObjectMeta), Spec: appsv1.DeploymentSpec{Replicas: d.Spec.Replicas, Paused: d.Spec.Paused},
		Status: appsv1.DeploymentStatus{
			ObservedGeneration: s.ObservedGeneration, Replicas: s.Replicas, UpdatedReplicas: s.UpdatedReplicas, ReadyReplicas: s.ReadyReplicas,
			AvailableReplicas: s.AvailableReplicas, UnavailableReplicas: s.UnavailableReplicas,
			Conditions: each(s.Conditions, func(c *appsv1.DeploymentCondition) appsv1.DeploymentCondition {
				return appsv1.DeploymentCondition{Type: c.Type, Status: c.Status, Reason: c.Reason, LastUpdateTime: c.LastUpdateTime, LastTransitionTime: c.LastTransitionTime}
			}),
		},
	}
}
