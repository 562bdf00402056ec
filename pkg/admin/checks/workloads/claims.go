package workloads

import (
	"cmp"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/admin/observe/references"
)

// noProvisioner is the provisioner of classes whose volumes an administrator creates.
const noProvisioner = "kubernetes.io/no-provisioner"

// waitsForPod reports whether a claim is bound, or gets its volume when a pod uses it.
func waitsForPod(e observe.Evidence, c *corev1.PersistentVolumeClaim) bool {
	if c.Status.Phase != corev1.ClaimPending {
		return c.Status.Phase != corev1.ClaimLost
	}
	class := storageClass(e, c)
	return class != nil && class.VolumeBindingMode != nil && *class.VolumeBindingMode == storagev1.VolumeBindingWaitForFirstConsumer && !observe.UsedByPod(e, c, func(*corev1.Pod) bool { return true })
}

// UsedByPendingPod reports whether a pod waits for a claim. Then the finding about the pod has the
// reason.
func UsedByPendingPod(e observe.Evidence, c *corev1.PersistentVolumeClaim) bool {
	return observe.UsedByPod(e, c, func(p *corev1.Pod) bool { return p.Spec.NodeName == "" })
}

// storageClass returns the StorageClass of a claim, or nil.
func storageClass(e observe.Evidence, c *corev1.PersistentVolumeClaim) *storagev1.StorageClass {
	for i := range e.Cluster.Classes {
		if c.Spec.StorageClassName != nil && e.Cluster.Classes[i].Name == *c.Spec.StorageClassName {
			return &e.Cluster.Classes[i]
		}
	}
	return nil
}

// unboundCause returns why a claim has no volume, and what to do.
func unboundCause(e observe.Evidence, c *corev1.PersistentVolumeClaim) (cause string, next []string) {
	if breaks := references.Follow(&e.Cluster, references.OfClaim(c)); len(breaks) > 0 {
		b := breaks[0].WithSettings(e.Config)
		return b.Fault, b.Advice
	}
	message := observe.NewestEvent(e, "PersistentVolumeClaim", c, func(*corev1.Event) bool { return true })
	class := storageClass(e, c)
	switch name := c.Spec.StorageClassName; {
	case c.Status.Phase == corev1.ClaimLost:
		return "its PersistentVolume " + c.Spec.VolumeName + " is gone, or belongs to another claim", nil
	case e.Cluster.Errs["storageclasses"] != "":
		return cmp.Or(message, "unknown: the StorageClasses could not be listed"), nil
	case name != nil && *name == "":
		return "its StorageClass is empty, and no PersistentVolume matches it", []string{"create a PersistentVolume, or re-create the claim without storageClassName"}
	case message != "":
		return message, nil
	case class != nil && class.Provisioner == noProvisioner:
		return fmt.Sprintf("StorageClass %s does not create volumes, and no PersistentVolume matches the claim", class.Name), []string{"create a PersistentVolume"}
	case class != nil:
		return fmt.Sprintf("the provisioner %s of StorageClass %s has not created a volume and reports no error", class.Provisioner, class.Name),
			[]string{"check that its pods are running: kelp kubectl get pods -A"}
	}
	return "the volume is being provisioned", nil
}

// CheckClaims gives each PersistentVolumeClaim its state. Other checks say why a claim has no volume.
func CheckClaims(e observe.Evidence) (list []issue.Issue) {
	for i := range e.Cluster.Claims {
		c := &e.Cluster.Claims[i]
		f := issue.Has(issue.Claim, objects.NameOf(references.Claim, c), issue.Starting)
		switch {
		case c.Status.Phase == corev1.ClaimBound:
			f.State = issue.Ready
		case IsUnbound(e, c):
			f.Summary = "not bound"
			f = f.Makes(issue.Failing, f.Summary)
		}
		list = append(list, f)
	}
	return list
}

// IsUnbound reports whether a claim should have a volume by now, and has none.
func IsUnbound(e observe.Evidence, c *corev1.PersistentVolumeClaim) bool {
	return !waitsForPod(e, c) && observe.OverdueObject(e, c)
}
