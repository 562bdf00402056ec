//go:build e2e && release

package e2e

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/upgrade/formats/formatstest"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/pgtest"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

const (
	pairsDir = scenario.DataDir + "/storage/.standby"
	// The messages about a Job begin with these texts and its name.
	jobAlertStarted = "WARNING job-failed Job/default/"
	jobAlertEnded   = "RESOLVED job-failed Job/default/"
	// laterJob fails after the upgrade.
	laterJob = "later"
)

const jobThatFails = `
apiVersion: batch/v1
kind: Job
metadata: {name: %s}
spec:
  backoffLimit: 0
  template:
    spec:
      restartPolicy: Never
      containers: [{name: job, image: "kelp.local/busybox:v1.35.0", command: [sh, -c, exit 1]}]
`

// ongoing is work that an earlier release has begun, and that this version must continue: a standby copy
// and an open alert.
type ongoing struct {
	server *scenario.Server // runs the commands
	inbox  *alertInbox

	mode             standby.Mode
	primary, standby *scenario.Server
	pair             string // the ID that the release has given to the pair
	written          string // the content of the ledger's file
}

// startOngoing runs the ledger on an agent, and lets a Job fail. It returns when one of the servers has
// the standby copy, and the webhook has the alert.
func startOngoing(t *testing.T, mode standby.Mode, agent *scenario.Server, servers ...*scenario.Server) *ongoing {
	t.Helper()
	s := servers[0]
	inbox, url := newAlertInbox(t)
	o := &ongoing{server: s, inbox: inbox, mode: mode, primary: agent, written: formatstest.Copied}
	s.MustShell(t, "echo "+url+" | kelp config cluster alerts.webhook=-")
	s.Apply(t, fmt.Sprintf(jobThatFails, formatstest.FailedJob))

	others := "--selector=kubernetes.io/hostname!=" + agent.Name
	annotated := fmt.Sprintf(`{name: data, annotations: {kelp.io/standby: %s, backup.kelp.io/exclude: "true"}}`, mode)
	statefulSet, _, _ := strings.Cut(ledger, "---")
	s.MustKubectl(t, "cordon", others)
	s.Apply(t, strings.Replace(statefulSet, "{name: data}", annotated, 1))
	agent.AwaitOutputWithin(t, scenario.VolumesBack, "cat "+ledgerLog, o.written)
	s.MustKubectl(t, "uncordon", others)
	chosen := o.awaitCopied(t).Standby.Node
	o.standby = servers[slices.IndexFunc(servers, func(s *scenario.Server) bool { return s.Name == chosen })]
	o.pair = agent.MustShell(t, "ls "+pairsDir+"/send")

	inbox.await(t, jobAlertStarted+formatstest.FailedJob)
	awaitAlertRecorded(t, s, "Job/default/"+formatstest.FailedJob)
	return o
}

// awaitAlertRecorded waits until a server has recorded that it has sent an alert about an object. A server that
// stops before that may send it again. No command shows that record.
func awaitAlertRecorded(t *testing.T, s *scenario.Server, object string) {
	t.Helper()
	// The ID of a webhook is hexadecimal, and an alert can contain one object.
	recorded := `"object":"` + object + `"[^{}]*(\{[^{}]*\}[^{}]*)?"told":"[0-9a-f]+"`
	s.AwaitOutput(t, "LC_ALL=C grep -Erqa '"+recorded+"' "+scenario.DataDir+"/server/db && echo recorded", "recorded")
}

// awaitCopied waits until the standby has all writes. In the mode auto, it must also be armed.
func (o *ongoing) awaitCopied(t *testing.T) (v pgtest.Volume) {
	t.Helper()
	now := time.Now()
	hosts.Eventually(t, scenario.FailedOver, "the standby copy is current", func(ctx context.Context) (err error) {
		v, err = pgtest.CheckCopied(ctx, o.server.Host, formatstest.CopiedClaim, now)
		if err == nil && o.mode == standby.Auto && !v.Standby.Armed {
			err = fmt.Errorf("the standby is not armed: %+v", v)
		}
		return err
	})
	return v
}

// checkCopying appends a word in the pod, and finds the whole file in the pair that the release has begun.
// A restart of the pod would show in that file.
func (o *ongoing) checkCopying(t *testing.T, word string) {
	t.Helper()
	const file = "/data/" + formatstest.CopiedFile
	o.server.AwaitOutput(t, "kelp kubectl exec ledger-0 -- cat "+file, o.written)
	o.server.MustKubectl(t, "exec", "ledger-0", "--", "sh", "-c", "printf "+word+", >>"+file)
	o.written += word + ","
	o.awaitCopied(t)
	o.standby.AwaitOutput(t, "cat "+pairsDir+"/receive/"+o.pair+"/snapshots/*/"+formatstest.CopiedFile, o.written)
}

// checkFailover cuts the primary off, and waits until the pod has started on the copy.
func (o *ongoing) checkFailover(t *testing.T) {
	t.Helper()
	o.awaitCopied(t)
	plug := unplug(t, o.primary)
	defer plug()
	o.standby.AwaitOutputWithin(t, scenario.FailedOver, "cat "+ledgerLog, o.written+"start,")
}

// failAnotherJob prepares endAlert. An alert takes as long to start as to end, so the alert of this
// Job shows that the new version has had the time to end or repeat the old one.
func (o *ongoing) failAnotherJob(t *testing.T) {
	t.Helper()
	o.server.Apply(t, fmt.Sprintf(jobThatFails, laterJob))
}

// endAlert checks that the old alert is still open, and deletes its Job. The returned function checks that the
// webhook gets its start and its end once. The end takes minutes, in which other checks can run.
func (o *ongoing) endAlert(t *testing.T) (checkEnded func()) {
	t.Helper()
	const started = jobAlertStarted + formatstest.FailedJob
	const ended = jobAlertEnded + formatstest.FailedJob
	o.inbox.await(t, jobAlertStarted+laterJob)
	if strings.Contains(o.inbox.String(), ended) {
		t.Fatal("the alert has ended, although its Job still exists")
	}
	o.server.MustKubectl(t, "delete", "job", formatstest.FailedJob)
	return func() {
		t.Helper()
		o.inbox.await(t, ended)
		for _, message := range []string{started, ended} {
			if n := strings.Count(o.inbox.String(), message); n != 1 {
				t.Errorf("the webhook has received %q %d times, want once", message, n)
			}
		}
	}
}
