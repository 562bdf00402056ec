package provision

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// After a failover, the cluster can have no other volume on the node.
func TestNoVolumeIsCreatedWhileDiskHasVanished(t *testing.T) {
	t.Parallel()
	v, dir, _ := storage(t)
	if err := volumedir.At(dir).SetDiskRecord(volumedir.DiskRecord{MountPoint: dir, Vanished: "sdb"}); err != nil {
		t.Fatal(err)
	}
	response := httptest.NewRecorder()
	v.ServeHTTP(response, httptest.NewRequest(http.MethodPut, NodePath+volumeName, nil))
	if response.Code == http.StatusOK || !strings.Contains(response.Body.String(), "sdb has vanished") || exists(t, dir) {
		t.Errorf("the response is %d: %s", response.Code, response.Body)
	}
}
