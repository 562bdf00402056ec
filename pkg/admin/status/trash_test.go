package status

import (
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/volumes"
	"github.com/kelp-project/kelp/pkg/volumes/retention"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

func TestStatusNamesDeletedClaimsAndNextExpiry(t *testing.T) {
	t.Parallel()
	now := time.Now()
	entry := func(claim string, reason volumedir.Reason, left time.Duration) (d volumes.Deleted) {
		d.Claim = claim
		d.Reason = reason
		d.Bytes = -1
		d.Fate.LeftSeconds = int64(left.Seconds())
		d.Expires = now.Add(left)
		return d
	}
	trash := retention.Trash{Entries: []volumes.Deleted{
		entry("shop/awaited", volumedir.ClaimDeleted, 0),
		entry("shop/files", volumedir.VolumeMoved, 5*time.Hour),
		entry("shop/renamed", volumedir.ClaimDeleted, 72*time.Hour),
	}}
	const want = "3 entries, with deleted data of shop/renamed, shop/awaited; shop/files expires in 5h: see kelp volume list --deleted"
	if got := countTrash(trash).line(now); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
