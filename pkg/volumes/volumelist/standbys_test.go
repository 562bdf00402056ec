package volumelist

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
)

func TestArmedRecordFromSnapshotIsNotListedAsAuto(t *testing.T) {
	t.Parallel()
	v := volumes.Volume{PV: &corev1.PersistentVolume{}, Claim: &corev1.PersistentVolumeClaim{}}
	metav1.SetMetaDataAnnotation(&v.Claim.ObjectMeta, standby.Annotation, "auto")
	armed := standby.Record{Pair: standby.Pair{ID: "pair", Directory: v.Directory()}, Stamp: standby.Stamp{State: standby.Armed}}
	for epoch, want := range map[string]bool{"": true, "restored": false} {
		p := pairings{Records: []standby.Record{armed}, epoch: &fencing.Epoch{ID: epoch}}
		if s := p.StatusOf(v); s.Armed != want {
			t.Errorf("in the epoch %q, the status is %+v", epoch, s)
		}
	}
}
