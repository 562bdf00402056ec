package sample

import (
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kelp-project/kelp/pkg/admin/history/period"
	"github.com/kelp-project/kelp/pkg/admin/history/record"
	"github.com/kelp-project/kelp/pkg/admin/history/timeline"
	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/volumes"
)

// dataEvents returns the events about data. Another leader records each input.
func dataEvents(inputs ...Input) (texts []string) {
	var marks record.Marks
	for _, in := range inputs {
		line, _ := timeline.Resume([]record.Extract{{Last: 1, Marks: marks}}, true, in.Now)
		r := new(Sampler).take(in)
		for _, e := range line.Observe(r.Facts, r.Complete, in.Now) {
			if e.Type == period.EventData {
				texts = append(texts, string(e.Severity)+" "+e.Name+" "+e.Text)
			}
		}
		marks = line.Marks()
	}
	return texts
}

func withClaim(uid types.UID, policy corev1.PersistentVolumeReclaimPolicy) Input {
	in := cluster(0)
	in.Cluster.Volumes[0].Name = "pv1"
	in.Cluster.Volumes[0].Spec.PersistentVolumeReclaimPolicy = policy
	in.Cluster.Claims = []corev1.PersistentVolumeClaim{{
		ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "data", UID: uid},
		Spec:       corev1.PersistentVolumeClaimSpec{VolumeName: "pv1"},
	}}
	return in
}

func TestDeletedClaimIsOneEvent(t *testing.T) {
	first := withClaim("1", corev1.PersistentVolumeReclaimDelete)
	unlisted := cluster(1)
	unlisted.Cluster.Errs = map[string]string{"persistentvolumeclaims": "timeout"}
	for want, inputs := range map[string][]Input{
		"warning shop/data was deleted; the trash keeps its data":            {first, cluster(1), cluster(2)},
		"warning shop/data was deleted; the trash":                           {first, withClaim("2", corev1.PersistentVolumeReclaimDelete)},
		"warning shop/data was deleted; its data stays in the PersistentVol": {withClaim("1", corev1.PersistentVolumeReclaimRetain), cluster(1)},
	} {
		if got := dataEvents(inputs...); len(got) != 1 || !strings.HasPrefix(got[0], want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	if got := dataEvents(first, unlisted, first); got != nil {
		t.Errorf("a failed list is a deletion: %q", got)
	}
}

func TestEachRestoreIsOneEvent(t *testing.T) {
	in := cluster(0)
	in.Volumes.Changes = []volumes.DataChange{{ID: "1", Claim: "shop/data", Time: noon, Text: "was restored", Replaced: true}}
	in.Epoch = fencing.Epoch{}.Next("restore", "a", noon)
	want := []string{
		"warning shop/data was restored; this replaced its data, see: kelp volume list shop/data",
		"warning  the cluster was restored from a snapshot on a",
	}
	if got := dataEvents(cluster(-1), in, in); !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}

func TestClaimThatARestoreTakesAwayWasNotDeleted(t *testing.T) {
	epoch := fencing.Epoch{}.Next("restore", "a", noon)
	restored := func(in Input) Input {
		in.Epoch = epoch
		return in
	}
	first := withClaim("1", corev1.PersistentVolumeReclaimDelete)
	unlisted := restored(cluster(1))
	unlisted.Cluster.Errs = map[string]string{"persistentvolumeclaims": "timeout"}
	without := restored(cluster(2))
	for name, c := range map[string]struct {
		inputs []Input
		want   string
	}{
		"at once":             {[]Input{first, without}, missingAfterRestore},
		"after a failed list": {[]Input{first, unlisted, without}, missingAfterRestore},
		"deleted afterwards":  {[]Input{first, unlisted, restored(first), without}, "was deleted"},
	} {
		if got := dataEvents(c.inputs...); len(got) != 2 || !strings.Contains(got[1], c.want) {
			t.Errorf("%s: got %q, want the restore and %q", name, got, c.want)
		}
	}
}
