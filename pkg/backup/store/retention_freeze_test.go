package store

import (
	"fmt"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
)

func TestSnapshotsWithFailedFreezeDisplaceOnlyEachOther(t *testing.T) {
	t.Parallel()
	var list []Entry
	for i, failed := range []int{0, 1, 1} {
		e := Entry{Name: fmt.Sprint(i)}
		e.Volumes = &snapshotfile.Volumes{Count: 1, NotConsistent: failed}
		list = append(list, e)
	}
	surplus := retention{Keep: 1}.exceeding(list, time.Now())
	if len(surplus) != 1 || surplus[0].Name != "1" {
		t.Errorf("retention deletes %v", surplus)
	}
}
