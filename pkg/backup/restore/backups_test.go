package restore

import (
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

func TestReportNamesOnlyBackupsThatNeedACommand(t *testing.T) {
	t.Parallel()
	o := original{claims: []string{"shop/data"}}
	for _, c := range []struct {
		claim string
		after time.Duration // the snapshot
		want  string
	}{{"shop/data", time.Hour, ""}, {"shop/deleted", -time.Hour, ""}, {"shop/young", time.Hour, "kelp volume restore shop/young"}} {
		b := repository.Stored{Backup: repository.Backup{Time: noon.Add(c.after)}, Repository: repository.Record{Claim: c.claim}}
		got := o.adviceFor([]repository.Stored{b}, noon)
		if !strings.HasSuffix(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: got %q, want %q", c.claim, got, c.want)
		}
	}
}
