//go:build e2e && release

package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/history/period"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/upgrade/formats/formatstest"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// crashingDeployment crashes until its variable is removed.
const crashingDeployment = `
apiVersion: apps/v1
kind: Deployment
metadata: {name: %[1]s, namespace: default}
spec:
  strategy: {type: Recreate}
  selector: {matchLabels: {app: %[1]s}}
  template:
    metadata: {labels: {app: %[1]s}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: app
        image: kelp.local/busybox:v1.35.0
        command: [sh, -c, 'test -z "$CRASH" && exec sleep 86400']
        env: [{name: CRASH, value: "yes"}]
`

// The newest format gets the fixture of a single server, if it is missing. It has backups in a directory, a
// backup that is not consistent, a claim that waits for its former data with its open alert, a revoked user, an
// orphaned claim in another directory, kept logs, last working inputs, and a history with incidents.
func TestReleaseHasFixturesOfTroubles(t *testing.T) {
	scenario.NeedHosts(t, 1)
	writeIfMissing(t, formatstest.Troubled, writeFixtureOfTroubles)
}

func writeFixtureOfTroubles(t *testing.T, r release) {
	began := time.Now()
	dropIns := config.Default().Kubelet.ConfigDir
	s := r.boot(t, fmt.Sprint(formatstest.Troubled, r.format), "server", withoutGateway+"args: {kubelet: ["+formatstest.KubeletArgument+"]}\n")
	s.MustWriteFile(t, dropIns+"/a.conf", formatstest.KubeletDropIn)
	s.MustStartKelp(t)
	storeObjects(t, s)
	inbox, url := newAlertInbox(t)
	s.MustShell(t, "echo "+url+" | kelp config cluster alerts.webhook=-")
	s.Apply(t, fmt.Sprintf(crashingDeployment, formatstest.CrashedDeployment))

	s.MakeNamespace(t, "old")
	createIdleVolume(t, s, s, formatstest.TornClaim)
	createIdleVolume(t, s, s, formatstest.RecreatedClaim)
	s.MustShell(t, "mkdir "+formatstest.BackupsDir+"; kelp snapshot setup "+formatstest.BackupsDir)
	deleteIdleVolume(t, s, formatstest.RecreatedClaim)
	applyClaimWithPod(t, s, s, formatstest.RecreatedClaim)
	printKubeconfigs(t, s)
	orphanClaim(t, s)
	tearBackup(t, s)

	awaitIncident(t, s, began, false)
	s.MustKubectl(t, "set", "env", "deployment/"+formatstest.CrashedDeployment, "CRASH-")
	inbox.await(t, "volume-recreated "+formatstest.RecreatedClaim)
	awaitAlertRecorded(t, s, formatstest.RecreatedClaim)
	awaitIncident(t, s, began, true)
	awaitWorkingInputs(t, s)
	printHistory(t, s, began)

	s.MustStopKelp(t)
	// tar drops the first slash.
	outside := []string{scenario.ConfigFile + "*", dropIns, formatstest.BackupsDir, formatstest.OtherVolumesDir, formatstest.KeptLogsDir}
	inside := []string{"server", "storage", formatstest.PrintedHistory, formatstest.RevokedKubeconfig, formatstest.ValidKubeconfig}
	saveFixture(t, s, fixtureFile(r.format, formatstest.Troubled), strings.Join(append(outside, inside...), " "))
}

// tearBackup saves a snapshot with volumes while a process that kelp cannot freeze writes to one of them.
func tearBackup(t *testing.T, s *scenario.Server) {
	t.Helper()
	const write = "while :; do echo line >>" + formatstest.TornFile + "; sleep 0.02; done"
	s.MustShell(t, "cd "+volumePattern(formatstest.TornClaim)+"; systemd-run --quiet --same-dir --unit=writer sh -c '"+write+"'")
	t.Log(s.MustShell(t, "kelp snapshot save --volumes 2>&1 || true; systemctl stop writer"))
	s.AwaitOutput(t, "kelp volume list "+formatstest.TornClaim+" -o json | grep -c notConsistent", "1")
}

// awaitIncident waits until the history has the failure of the Deployment, with or without its end.
func awaitIncident(t *testing.T, s *scenario.Server, since time.Time, ended bool) {
	t.Helper()
	hasIncident := func(v period.View) bool {
		hasFailed := false
		for _, e := range v.Events { // all releases print these
			if e.Type == period.EventVerdict && strings.HasSuffix(e.Name, formatstest.CrashedDeployment) {
				hasFailed = hasFailed || e.Severity == period.Error
				if hasFailed && (e.Severity != period.Error) == ended {
					return true
				}
			}
		}
		return false
	}
	s.AwaitHistory(t, "the incident of the Deployment", hasIncident, "--since="+since.Format(time.RFC3339))
}
