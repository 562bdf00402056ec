package doctor

import (
	"testing"

	"github.com/kelp-project/kelp/pkg/admin/checks/backups"
	"github.com/kelp-project/kelp/pkg/admin/issue"
)

func TestBucketIsNotGoodBeforeFirstUpload(t *testing.T) {
	t.Parallel()
	e := healthy()
	e.Cluster.Snapshots, e.Status.Started, e.Config.S3.AuthFrom = nil, e.Now, "missing"
	if found := issue.Group(backups.CheckSnapshots(e)); len(found) != 1 || found[0].Level != issue.Unknown {
		t.Errorf("got %+v", found)
	}
}
