package recorder

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/admin/history/record"
	"github.com/kelp-project/kelp/pkg/admin/history/sample"
	"github.com/kelp-project/kelp/pkg/backup/deletions"
)

func TestDeletionComesBeforeTheRestoreInItsMinute(t *testing.T) {
	t.Parallel()
	minute := time.Date(2026, 3, 2, 14, 40, 0, 0, time.UTC)
	second := func(n time.Duration) time.Time { return minute.Add(n * time.Second) }
	entry := func(at time.Time) []deletions.Entry {
		return []deletions.Entry{{Namespace: "shop", Created: at, Ended: at, Claims: []deletions.Claim{{Name: "data"}}}}
	}
	again := []corev1.PersistentVolumeClaim{{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: "data", CreationTimestamp: metav1.NewTime(second(43))}}}
	for name, c := range map[string]struct {
		saved  []deletions.Entry
		claims []corev1.PersistentVolumeClaim
		want   time.Time
	}{
		"with its snapshot":      {entry(second(34)), again, second(34)},
		"without":                {nil, again, second(42)},
		"with an older deletion": {entry(second(-3600)), nil, second(63)},
	} {
		in := sample.Input{From: record.MinuteOf(minute)}
		in.Now = second(63)
		in.Cluster.Claims = c.claims
		if got := timeOfDeletion("shop/data", c.saved, in); !got.Equal(c.want) {
			t.Errorf("%s: got %s", name, got)
		}
	}
}
