package save

import (
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/volumes"
)

func TestFoundVolumesExpireOnlyWithSnapshotThatHasExisted(t *testing.T) {
	t.Parallel()
	now := time.Now()
	set := volumes.Set{Name: "found", Found: true, Finished: now.AddDate(0, -1, 0), Location: volumes.Location{Server: "one", Path: "s3://backups"}}
	for _, seen := range []bool{false, true} {
		at := places{server: "one", dir: t.TempDir(), bucket: "s3://backups", seen: map[string]bool{"found": seen}}
		if got := at.unused(set, now); got != seen {
			t.Errorf("snapshot seen: %t, volumes deleted: %t", seen, got)
		}
	}
}
