package status

import (
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

func TestStoredSaysOnlyWhatWasSeen(t *testing.T) {
	t.Parallel()
	now := time.Unix(1e9, 0)
	checked, read := now.Add(-5*time.Hour), now.Add(-240*time.Hour)
	for want, s := range map[string]Stored{
		"there is no bucket or directory: shop:1":                      {ImagesLeftOut: []string{"shop:1"}},
		"no snapshot is uploaded, nothing checked":                     {Bucket: &store.Proof{}},
		"missing files 5h ago, all checked for damage in the last 10d": {Bucket: &store.Proof{Checked: checked, Read: read, Objects: 2}},
		"backups go to  /var/x; they are on the same disk":             {Dir: "/var/x", Risk: store.SameDisk},
		"backups go to  the bucket b/shop":                             {Dir: "/var/x", Target: describeBucket(config.S3{Bucket: "b", Folder: "shop"})},
		"1 of 2 files not yet checked":                                 {Bucket: &store.Proof{Checked: checked, Read: read, Objects: 2, Unread: 1}},
	} {
		var out strings.Builder
		table := printable.NewTable(&out)
		s.print(table, time.Time{}, now)
		if err := table.Flush(); err != nil || !strings.Contains(out.String(), want) {
			t.Errorf("got %q, want %q", &out, want)
		}
	}
}
