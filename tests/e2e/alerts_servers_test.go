//go:build e2e

package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// A server that has joined reports the loss of the leader and of the quorum, and repeats nothing. Its
// alerts end, although it restarts before the quorum is back.
func TestAlertsWithoutQuorum(t *testing.T) {
	scenario.NeedThreeServers(t)
	inbox, url := newAlertInbox(t)
	const noPods = "components: {disableAgent: true}\n"
	first := scenario.OwnServer(t, scenario.SpecNamed("tell-1"), noPods+"datastore: {kind: etcd}\n")
	first.MustStartKelp(t)
	first.CheckError(t, "neither alerts.webhook nor alerts.heartbeat is set", "alert", "test")
	first.MustWriteFile(t, "/etc/kelp/config.yaml.d/alerts.yaml", "alerts: {webhook: '"+url+"'}\n")
	join := func(name string) *scenario.Server {
		s := scenario.OwnServer(t, scenario.SpecNamed(name), scenario.ServerConfig(first, first.ServerToken(t))+noPods)
		s.MustStartKelp(t)
		return s
	}
	last := join("tell-3")
	last.MustShell(t, "echo "+url+" | kelp config cluster alerts.heartbeat=-")
	inbox.await(t, fmt.Sprint("heartbeat from ", first.Address))
	last.MustWriteFile(t, "/etc/kelp/config.yaml.d/typo.yaml", "typo: 1\n")
	second := join("tell-2")
	first.AwaitVoters(t, scenario.Ready, 3, 0)
	inbox.await(t, "ERROR config-invalid config-reload on tell-3")

	first.MustStopKelp(t)
	inbox.await(t, "ERROR node-lost tell-1")
	beats := strings.Count(inbox.String(), "heartbeat from")
	last.MustShell(t, "rm /etc/kelp/config.yaml.d/typo.yaml")
	second.MustStopKelp(t)
	inbox.await(t, "ERROR no-quorum tell-3", "2 of 3 servers do not respond", "ERROR api-unavailable", "RESOLVED config-invalid")
	for text, want := range map[string]int{"ERROR config-invalid": 1, "heartbeat from": beats} {
		if got := strings.Count(inbox.String(), text); got != want {
			t.Errorf("%q arrived %d times, want %d", text, got, want)
		}
	}

	last.MustShell(t, "systemctl stop kelp")
	for _, s := range []*scenario.Server{first, second, last} {
		s.MustShell(t, "systemctl start --no-block kelp")
	}
	inbox.await(t, "RESOLVED no-quorum tell-3", "RESOLVED api-unavailable")
	last.MustShell(t, "test ! -e /var/lib/kelp/server/unshared-alerts.json")
}
