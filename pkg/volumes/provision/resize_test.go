package provision

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

func TestOnlyOwnVolumesGrowAndNoneShrinks(t *testing.T) {
	t.Parallel()
	size := func(text string) corev1.ResourceList {
		return corev1.ResourceList{corev1.ResourceStorage: resource.MustParse(text)}
	}
	for _, c := range []struct {
		name, ofClaim, ofVolume, provisioner string
		boundTo                              types.UID
		want                                 bool
	}{
		{"raised request", "1Gi", "1Gi", volumedir.Provisioner, "claim", true},
		{"interrupted", "2Gi", "1Gi", volumedir.Provisioner, "claim", true},
		{"edited volume", "1Gi", "2Gi", volumedir.Provisioner, "claim", true},
		{"other unit", "2048Mi", "2048Mi", volumedir.Provisioner, "claim", false},
		{"larger volume", "3Gi", "3Gi", volumedir.Provisioner, "claim", false},
		{"other claim", "1Gi", "1Gi", volumedir.Provisioner, "other", false},
		{"CSI driver", "1Gi", "1Gi", "driver.longhorn.io", "claim", false},
		{"static", "1Gi", "1Gi", "", "claim", false},
	} {
		claim := &corev1.PersistentVolumeClaim{Status: corev1.PersistentVolumeClaimStatus{Phase: corev1.ClaimBound, Capacity: size(c.ofClaim)}}
		claim.UID, claim.Spec.Resources.Requests = "claim", size("2Gi")
		pv := &corev1.PersistentVolume{Spec: corev1.PersistentVolumeSpec{Capacity: size(c.ofVolume), ClaimRef: &corev1.ObjectReference{UID: c.boundTo}}}
		pv.Annotations = map[string]string{volumedir.ProvisionedBy: c.provisioner}
		if got := mustGrow(claim, pv); got != c.want {
			t.Errorf("%s: mustGrow is %t", c.name, got)
		}
	}
}
