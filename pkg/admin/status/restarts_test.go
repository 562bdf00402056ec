package status

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/internal/restartreport"
)

func TestStatusListsNodesThatNeedRestartOrReboot(t *testing.T) {
	t.Parallel()
	var request apis.Upgrade
	if err := json.Unmarshal([]byte(`{"kind": "Upgrade", "metadata": {"name": "reboot-x"}, "spec": {"action": "Reboot"}, "status": {"phase": "Running", "message": "draining b"}}`), &request); err != nil {
		t.Fatal(err)
	}
	found := objects.Cluster{Upgrades: []apis.Upgrade{request}}
	for name, report := range map[string]string{"a": `{"needsRestart":["debug"]}`, "b": `{"needsRestart":["debug"],"needsReboot":true}`, "c": "{}", "d": ""} {
		var n corev1.Node
		n.Name, n.Annotations = name, map[string]string{restartreport.Annotation: report}
		found.Nodes = append(found.Nodes, n)
	}
	var c Cluster
	c.add(found, nil)
	var out strings.Builder
	if err := c.Print(&out, time.Now()); err != nil {
		t.Fatal(err)
	}
	got := strings.Join(strings.Fields(out.String()), " ")
	for _, want := range []string{"node reboot reboot-x: running: draining b", "restart required a, b: run kelp node restart", "reboot required b: run kelp node reboot"} {
		if !strings.Contains(got, want) {
			t.Errorf("want %q in:\n%s", want, &out)
		}
	}
	if c.Upgrade.Name != "" {
		t.Errorf("the request counts as an upgrade: %+v", c.Upgrade)
	}
}
