package leader

import (
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/uuid"
	dynamicfake "k8s.io/client-go/dynamic/fake"
	"k8s.io/client-go/kubernetes/fake"
	"k8s.io/client-go/kubernetes/scheme"
	metadatafake "k8s.io/client-go/metadata/fake"
	clienttesting "k8s.io/client-go/testing"

	"github.com/kelp-project/kelp/pkg/backup/namespace"
	"github.com/kelp-project/kelp/pkg/backup/objects"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
)

var (
	claimResource  = corev1.SchemeGroupVersion.WithResource("persistentvolumeclaims")
	volumeResource = corev1.SchemeGroupVersion.WithResource("persistentvolumes")
)

// withControllers makes a fake API assign UIDs, honour dry runs and bind claims. It returns the clients
// of a namespace restore, which share its objects.
func withControllers(api *fake.Clientset) kubeclient.Set {
	tracker := api.Tracker()
	api.PrependReactor("create", "*", func(a clienttesting.Action) (bool, runtime.Object, error) {
		create := a.(clienttesting.CreateActionImpl)
		return admit(tracker, create, create.Object.DeepCopyObject())
	})
	dynamic := dynamicfake.NewSimpleDynamicClient(scheme.Scheme)
	dynamic.PrependReactor("*", "*", func(a clienttesting.Action) (bool, runtime.Object, error) {
		typed, err := reactTyped(tracker, a)
		if err != nil {
			return true, nil, err
		}
		var generic unstructured.Unstructured
		return true, &generic, scheme.Scheme.Convert(typed, &generic, nil)
	})
	metadata := metadatafake.NewSimpleMetadataClient(metadatafake.NewTestScheme())
	metadata.PrependReactor("list", "*", func(clienttesting.Action) (bool, runtime.Object, error) { return true, &metav1.List{}, nil })
	return kubeclient.Set{Kube: api, Dynamic: dynamic, Metadata: metadata}
}

// reactTyped answers a request of the dynamic client from typed objects.
func reactTyped(tracker clienttesting.ObjectTracker, a clienttesting.Action) (runtime.Object, error) {
	create, isCreate := a.(clienttesting.CreateActionImpl)
	if !isCreate {
		_, found, err := clienttesting.ObjectReaction(tracker)(a)
		return found, err
	}
	typed, err := scheme.Scheme.ConvertToVersion(create.Object, corev1.SchemeGroupVersion)
	if err != nil {
		return nil, err
	}
	_, created, err := admit(tracker, create, typed)
	return created, err
}

// admit creates an object. A claim is bound when its PersistentVolume is created with its UID.
func admit(tracker clienttesting.ObjectTracker, a clienttesting.CreateActionImpl, o runtime.Object) (bool, runtime.Object, error) {
	if a.Namespace != "" && a.Resource == claimResource {
		if _, err := tracker.Get(corev1.SchemeGroupVersion.WithResource("namespaces"), "", a.Namespace); err != nil {
			return true, nil, err
		}
	}
	object := o.(metav1.Object)
	object.SetUID(uuid.NewUUID())
	object.SetManagedFields([]metav1.ManagedFieldsEntry{{Manager: a.CreateOptions.FieldManager}})
	if claim, isClaim := o.(*corev1.PersistentVolumeClaim); isClaim {
		claim.Status.Phase = corev1.ClaimPending
	}
	if len(a.CreateOptions.DryRun) > 0 {
		return true, o, nil
	}
	if err := tracker.Create(a.Resource, o, a.Namespace); err != nil {
		return true, nil, err
	}
	pv, isVolume := o.(*corev1.PersistentVolume)
	if !isVolume {
		return true, o, nil
	}
	found, err := tracker.Get(claimResource, pv.Spec.ClaimRef.Namespace, pv.Spec.ClaimRef.Name)
	if claim, exists := found.(*corev1.PersistentVolumeClaim); exists && claim.UID == pv.Spec.ClaimRef.UID {
		claim.Spec.VolumeName = pv.Name
		claim.Status.Phase = corev1.ClaimBound
		err = tracker.Update(claimResource, claim, claim.Namespace)
	}
	return true, o, err
}

// savedObjects are the namespaces, claims and PersistentVolumes of a snapshot.
type savedObjects struct {
	set     string
	at      time.Time
	objects []runtime.Object
	pairs   []standby.Record
}

// savedKinds are the kinds in savedObjects.
var savedKinds = []string{"Namespace", "PersistentVolume", "PersistentVolumeClaim"}

// currentObjects returns the objects of savedKinds.
func (s *site) currentObjects() (all []runtime.Object) {
	for _, name := range savedKinds {
		kind := corev1.SchemeGroupVersion.WithKind(name)
		resource, _ := meta.UnsafeGuessKindToResource(kind)
		list, err := s.api.Tracker().List(resource, kind, "")
		must(s.t, err)
		items, err := meta.ExtractList(list)
		must(s.t, err)
		for _, o := range items {
			o.GetObjectKind().SetGroupVersionKind(kind)
			all = append(all, o)
		}
	}
	return all
}

// replaceObjects takes the API back to a snapshot.
func (s *site) replaceObjects(saved savedObjects) {
	for _, o := range s.currentObjects() {
		resource, _ := meta.UnsafeGuessKindToResource(o.GetObjectKind().GroupVersionKind())
		must(s.t, s.api.Tracker().Delete(resource, o.(metav1.Object).GetNamespace(), o.(metav1.Object).GetName()))
	}
	for _, o := range saved.objects {
		must(s.t, s.api.Tracker().Add(o))
	}
}

// stateOf returns the objects as the restore of a namespace reads them.
func (s *site) stateOf(o savedObjects) namespace.State {
	var all []objects.Object
	for _, typed := range o.objects {
		content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(typed)
		must(s.t, err)
		u := &unstructured.Unstructured{Object: content}
		resource, _ := meta.UnsafeGuessKindToResource(u.GroupVersionKind())
		all = append(all, objects.Object{Ref: objects.Ref{Resource: resource.Resource, Namespace: u.GetNamespace(), Name: u.GetName()}, Unstructured: u})
	}
	return namespace.State{Objects: all, Set: o.set}
}
