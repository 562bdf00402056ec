package status

import (
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

func TestStoredSaysOnlyWhatWasSeen(t *testing.T) {
	t.Parallel()
	now := time.Unix(1e9, 0)
	checked, read := now.Add(-5*time.Hour), now.Add(-240*time.Hour)
	for want, s := range map[string]Stored{
		"there is no bucket: shop:1":                              {ImagesLeftOut: []string{"shop:1"}},
		"no snapshot is uploaded, nothing checked":                {Bucket: &store.Proof{}},
		"structure checked 5h ago, all data read in the last 10d": {Bucket: &store.Proof{Checked: checked, Read: read, Objects: 2}},
		"data of 1 of 2 objects not checked":                      {Bucket: &store.Proof{Checked: checked, Read: read, Objects: 2, Unread: 1}},
	} {
		var out strings.Builder
		table := printable.NewTable(&out)
		s.print(table, time.Time{}, now)
		if err := table.Flush(); err != nil || !strings.Contains(out.String(), want) {
			t.Errorf("got %q, want %q", &out, want)
		}
	}
}
