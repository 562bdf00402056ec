package volumes

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/volumes/copies"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

func TestRestoreMakesNoRoomWithFormerDataOfRecreatedClaim(t *testing.T) {
	now := time.Now()
	node := copies.Node{Disk: &job.Disk{Total: 100}}
	for i, name := range []string{"recreated", "gone"} {
		entry := volumedir.Entry{
			ID:        name,
			Origin:    volumedir.Origin{Claim: "shop/" + name, Reason: volumedir.ClaimDeleted},
			Directory: volumedir.Name("pvc-11111111-1111-1111-1111-111111111111", "shop", name),
			Deleted:   now.Add(time.Duration(i-2) * time.Hour),
		}
		node.Trash = append(node.Trash, Deleted{Entry: entry, Bytes: 10})
	}
	claim := &corev1.PersistentVolumeClaim{ObjectMeta: metav1.ObjectMeta{CreationTimestamp: metav1.NewTime(now)}}
	facts := copies.Facts{
		Now:          now,
		Nodes:        map[string]copies.Node{"a": node},
		ClaimsByName: map[string]*corev1.PersistentVolumeClaim{"shop/recreated": claim},
	}
	room := Found{facts: facts, byClaim: copies.List(facts)}.roomOn("a", func(string) bool { return false })
	if purges, err := room.Reserve(10); err != nil || len(purges) != 1 || purges[0].ID != "gone" {
		t.Errorf("the restore deletes %+v: %v", purges, err)
	}
	if purges, err := room.Reserve(10); err == nil {
		t.Errorf("a further restore deletes %+v", purges)
	}
}
