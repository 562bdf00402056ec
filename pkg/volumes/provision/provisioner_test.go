package provision

import (
	"context"
	"errors"
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/fake"
	corelisters "k8s.io/client-go/listers/core/v1"
	"k8s.io/client-go/tools/cache"
	"sigs.k8s.io/sig-storage-lib-external-provisioner/v13/controller"

	"github.com/kelp-project/kelp/pkg/internal/peer"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// recorder records requests to nodes and returns an error, if set.
type recorder struct {
	asked []string
	err   error
}

func (r *recorder) create(_ context.Context, node, volume string, _ creation) (string, error) {
	r.asked = append(r.asked, "create "+node+" "+volume)
	return "/var/lib/kelp/storage/" + volume, r.err
}

func (r *recorder) remove(_ context.Context, node, volume, path string, _ volumedir.Origin) error {
	r.asked = append(r.asked, "remove "+node+" "+volume+" "+path)
	return r.err
}

// provisionerOf returns a provisioner for a cluster with these objects.
func provisionerOf(t *testing.T, r *recorder, objects ...runtime.Object) *provisioner {
	t.Helper()
	indexer := cache.NewIndexer(cache.MetaNamespaceKeyFunc, cache.Indexers{})
	for _, o := range objects {
		if pv, ok := o.(*corev1.PersistentVolume); ok {
			if err := indexer.Add(pv); err != nil {
				t.Fatal(err)
			}
		}
	}
	admit := func(context.Context, *corev1.PersistentVolumeClaim) error { return nil }
	return &provisioner{client: fake.NewClientset(objects...), volumes: corelisters.NewPersistentVolumeLister(indexer), nodes: r, admit: admit}
}

func TestClaimThatIsNotAdmittedGetsNoDirectory(t *testing.T) {
	t.Parallel()
	for refusal, want := range map[error]controller.ProvisioningState{
		errors.New("it waits"):             controller.ProvisioningFinished,
		fmt.Errorf("%w: timeout", ErrNode): controller.ProvisioningReschedule,
	} {
		r := &recorder{}
		p := provisionerOf(t, r)
		p.admit = func(context.Context, *corev1.PersistentVolumeClaim) error { return refusal }
		if _, state, err := p.Provision(t.Context(), claimed()); !errors.Is(err, refusal) || state != want || len(r.asked) > 0 {
			t.Errorf("after %q, got %s, %v, and asked %q", refusal, state, err, r.asked)
		}
	}
}

func TestVolumeRecordsOwnersOfItsClaim(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		owner metav1.OwnerReference
		want  string
	}{
		"operator":    {metav1.OwnerReference{Kind: "Cluster", UID: "operator"}, "operator"},
		"StatefulSet": {metav1.OwnerReference{Kind: "StatefulSet", UID: "set", Controller: new(true)}, ""},
		"scaled down": {metav1.OwnerReference{Kind: "Pod", Name: "db-2", UID: "db", Controller: new(true)}, "pod"},
	} {
		claim := &corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{Name: "data-db-2", UID: "claim", OwnerReferences: []metav1.OwnerReference{c.owner}}}
		pv := releasedVolume(t)
		pv.Annotations[volumedir.OwnersAnnotation] = "earlier"
		pv.Spec.ClaimRef = &corev1.ObjectReference{UID: claim.UID}
		claim.Spec.VolumeName = pv.Name
		p := provisionerOf(t, &recorder{}, pv)
		if err := p.recordOwners(t.Context(), claim); err != nil {
			t.Fatal(err)
		}
		pv, err := p.client.CoreV1().PersistentVolumes().Get(t.Context(), pv.Name, metav1.GetOptions{})
		if got := pv.Annotations[volumedir.OwnersAnnotation]; err != nil || got != c.want {
			t.Errorf("%s: the volume has the owners %q, want %q: %v", name, got, c.want, err)
		}
	}
}

func TestProvisionCreatesVolumeOnSelectedNode(t *testing.T) {
	t.Parallel()
	r := &recorder{}
	pv, state, err := provisionerOf(t, r).Provision(t.Context(), claimed())
	if err != nil || state != controller.ProvisioningFinished || volumedir.PathOf(pv) != volumePath {
		t.Errorf("got %v, %s, %v", pv, state, err)
	}
	if len(r.asked) != 1 || r.asked[0] != "create node-1 "+volumeName {
		t.Errorf("asked %q", r.asked)
	}
}

func TestSchedulerSelectsAgainWhenNodeFails(t *testing.T) {
	t.Parallel()
	_, state, err := provisionerOf(t, &recorder{err: peer.ErrUnreachable}).Provision(t.Context(), claimed())
	if !errors.Is(err, peer.ErrUnreachable) || state != controller.ProvisioningReschedule {
		t.Errorf("%s, %v", state, err)
	}
}

func TestDeleteRemovesReleasedVolume(t *testing.T) {
	t.Parallel()
	r := &recorder{}
	if err := provisionerOf(t, r, releasedVolume(t), host()).Delete(t.Context(), releasedVolume(t)); err != nil {
		t.Error(err)
	}
	if want := fmt.Sprintf("remove node-1 %s %s", volumeName, volumePath); len(r.asked) != 1 || r.asked[0] != want {
		t.Errorf("asked %q, want %q", r.asked, want)
	}
}

// The volume is released only in the outdated cache of the controller.
func TestDeleteKeepsDataThatIsInUse(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*corev1.PersistentVolume){
		"bound again": func(pv *corev1.PersistentVolume) { pv.Status.Phase = corev1.VolumeBound },
		"retained": func(pv *corev1.PersistentVolume) {
			pv.Spec.PersistentVolumeReclaimPolicy = corev1.PersistentVolumeReclaimRetain
		},
		"another one":         func(pv *corev1.PersistentVolume) { pv.UID = "2" },
		"another provisioner": func(pv *corev1.PersistentVolume) { pv.Annotations[volumedir.ProvisionedBy] = "example.test/disks" },
		"deleted":             func(pv *corev1.PersistentVolume) { pv.Name = "other" },
		"path of another volume": func(pv *corev1.PersistentVolume) {
			pv.Spec.Local.Path = "/var/lib/kelp/storage/pvc-2_shop_data"
		},
		"path of no volume": func(pv *corev1.PersistentVolume) { pv.Spec.Local.Path = "/" },
		"no node":           func(pv *corev1.PersistentVolume) { delete(pv.Annotations, volumedir.NodeAnnotation) },
	} {
		r, now := &recorder{}, releasedVolume(t)
		change(now)
		if err := provisionerOf(t, r, now, host()).Delete(t.Context(), releasedVolume(t)); err == nil || len(r.asked) > 0 {
			t.Errorf("%s: got %v, asked %q", name, err, r.asked)
		}
	}
}

func TestDeleteKeepsDataOfOtherPersistentVolumes(t *testing.T) {
	t.Parallel()
	for path, shared := range map[string]bool{volumePath: true, volumePath + "/part/": true, volumePath + "-2": false, "/var/lib/kelp/storage": false} {
		r := &recorder{}
		other := &corev1.PersistentVolume{ObjectMeta: metav1.ObjectMeta{Name: "mine"}}
		other.Spec.Local = &corev1.LocalVolumeSource{Path: path}
		err := provisionerOf(t, r, releasedVolume(t), other, host()).Delete(t.Context(), releasedVolume(t))
		if shared != (err != nil) || shared != (len(r.asked) == 0) {
			t.Errorf("%s: got %v, asked %q", path, err, r.asked)
		}
	}
}

func TestVolumeOfDeletedNodeIsDeleted(t *testing.T) {
	t.Parallel()
	unreachable := fmt.Errorf("remove volume: %w", peer.ErrUnreachable)
	if err := provisionerOf(t, &recorder{err: unreachable}, releasedVolume(t), host()).Delete(t.Context(), releasedVolume(t)); !errors.Is(err, peer.ErrUnreachable) {
		t.Errorf("with an unreachable node: %v", err)
	}
	if err := provisionerOf(t, &recorder{err: unreachable}, releasedVolume(t)).Delete(t.Context(), releasedVolume(t)); err != nil {
		t.Errorf("with a deleted node: %v", err)
	}
	if err := provisionerOf(t, &recorder{err: errors.New("disk failed")}, releasedVolume(t)).Delete(t.Context(), releasedVolume(t)); err == nil {
		t.Error("the volume was deleted although its node responds")
	}
}
