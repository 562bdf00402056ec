package release

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"helm.sh/helm/v4/pkg/release/common"
	v1 "helm.sh/helm/v4/pkg/release/v1"
)

func TestPlan(t *testing.T) {
	t.Parallel()
	for history, want := range map[string]string{
		"":                                            "install",
		"deployed":                                    "upgrade",
		"superseded deployed":                         "upgrade",
		"failed:install":                              "install",
		"failed:adopt failed:adopt":                   "install",
		"failed:install, reinstall":                   "install",
		"failed":                                      "upgrade", // helm install --wait has timed out
		"failed failed:upgrade, reinstall":            "upgrade",
		"deployed failed:upgrade, reinstall":          "upgrade",
		"deployed:install failed:upgrade":             "upgrade",
		"superseded failed":                           "upgrade",
		"pending-install:install":                     "recover install",
		"pending-install":                             "recover upgrade",
		"deployed pending-upgrade":                    "recover upgrade",
		"superseded pending-rollback":                 "recover upgrade",
		"uninstalled":                                 "uninstall install",
		"superseded uninstalling":                     "uninstall install",
		"deployed:install failed, reinstall":          "uninstall install",
		"deployed:install, reinstall":                 "upgrade",
		"deployed:install pending-upgrade, reinstall": "recover upgrade",
	} {
		revisions, reinstall := strings.CutSuffix(history, ", reinstall")
		var list []revision
		for _, text := range strings.Fields(revisions) {
			status, action, _ := strings.Cut(text, ":")
			list = append(list, revision{status: common.Status(status), action: Action(action)})
		}
		if got := strings.Trim(fmt.Sprint(plan(list, reinstall)), "[]"); got != want {
			t.Errorf("after %q: %s, want %s", history, got, want)
		}
	}
}

// The attempt after a recovery can end before it has a revision of its own.
func TestInterruptedUpgradeIsNoReasonToReinstall(t *testing.T) {
	t.Parallel()
	recovered := &v1.Release{Version: 2, Info: &v1.Info{Status: common.StatusFailed, Description: "interrupted, because kelp stopped"}}
	history := []revision{{status: common.StatusDeployed, action: Installed}, revisionOf(recovered)}
	if got := fmt.Sprint(plan(history, true)); got != "[upgrade]" {
		t.Errorf("got %s, want an upgrade", got)
	}
}

func TestErrorsHaveOneLine(t *testing.T) {
	t.Parallel()
	for text, want := range map[string]string{
		"plain":                  "plain",
		"dial tcp 192.0.2.1:443": "dial tcp 192.0.2.1:443",
		"values don't meet the schema:\nweb:\n- at '/replicas': got string, want integer\n": "values don't meet the schema: web: - at '/replicas': got string, want integer",
		"upgrade: web/templates/a.yaml:3:4\n  executing \"web/templates/a.yaml\" at <include \"web.name\" .>:\n    error calling include:\nweb/templates/_helpers.tpl:2:3\n  executing \"web.name\" at <fail \"set name\">:\n    error calling fail: set name\n": "web/templates/_helpers.tpl:2:3: error calling fail: set name",
	} {
		if got := oneLine(errors.New(text)); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
