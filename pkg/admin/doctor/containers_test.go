package doctor

import (
	"testing"

	"github.com/kelp-project/kelp/pkg/admin/checks/workloads"
	"github.com/kelp-project/kelp/pkg/admin/issue"
)

func TestCauseNamesImageOnce(t *testing.T) {
	t.Parallel()
	p := waitingPod("web", "ErrImagePull", `Failed to pull image "example.test/a:1": rpc error: code = NotFound desc = failed to pull and unpack image "example.test/a:1": `+
		`failed to resolve reference "example.test/a:1": example.test/a:1: not found`)
	for _, image := range []string{"example.test/a:1", "a:1"} { // containerd completes short names
		p.Status.ContainerStatuses[0].Image = image
		e := healthy()
		e.Cluster.Pods = append(e.Cluster.Pods, p)
		if cause := issue.Group(workloads.Check(e))[0].Cause; cause != image+" does not exist in the registry: not found" {
			t.Error(cause)
		}
	}
}
