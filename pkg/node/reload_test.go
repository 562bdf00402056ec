package node

import (
	"regexp"
	"testing"

	"github.com/kelp-project/kelp/pkg/config"
)

// Besides these appliers, agents have only that of the trash. They have no snapshots, and the servers
// send alerts, record the history, plan updates, configure the gateway and have the virtual address.
func TestAgentsApplyLiveSettings(t *testing.T) {
	t.Parallel()
	onlyServers := regexp.MustCompile(`^(snapshots\.|s3\.|alerts\.|history\.|updates\.|gateway\.|api\.virtualAddress$)`)
	applied := map[string]bool{"volumes.keepDeleted": true}
	for _, a := range Appliers(&Node{}) {
		for _, s := range a.Settings {
			applied[s] = true
		}
	}
	for _, f := range config.Fields() {
		if f.Change == config.Live && !onlyServers.MatchString(f.Path) && !applied[f.Path] {
			t.Errorf("%s is a live setting, but a running agent does not apply it", f.Path)
		}
	}
	if list := Appliers(nil); len(list) != 1 || list[0].Settings[0] != "log.level" {
		t.Errorf("without a node %+v", list)
	}
}
