package doctor

import "testing"

func TestBucketIsNotGoodBeforeFirstUpload(t *testing.T) {
	t.Parallel()
	e := healthy()
	e.Cluster.Snapshots, e.Status.Started, e.Config.S3.AuthFrom = nil, e.Now, "missing"
	if found := checkSnapshots(e); len(found) != 1 || found[0].Level != Unknown {
		t.Errorf("got %+v", found)
	}
}
