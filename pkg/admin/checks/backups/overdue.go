package backups

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/robfig/cron/v3"
	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/backup/save"
	"github.com/kelp-project/kelp/pkg/health"
)

// catchUp is how long a server needs after its start and the jitter to save a snapshot that it has missed.
const catchUp = 5 * time.Minute

// Off reports whether the cluster saves no scheduled snapshots.
func Off(e observe.Evidence) bool {
	own, _ := e.AllMachines().Named(e.Config.Node.Name)
	return e.Config.Snapshots.Disable || e.Datastore.External() || own.Report.NoSchedule
}

// LastSuccess returns when the newest snapshot was created that is complete, and is in the bucket if there
// is one. It returns zero if there is none.
func LastSuccess(e observe.Evidence) (last time.Time) {
	for _, o := range e.Cluster.Snapshots {
		awaitsUpload := e.Config.S3.Enabled() && o.Status.Uploaded == ""
		succeeded := o.Status.State == apis.SnapshotGood && !o.Status.Incomplete && !awaitsUpload
		fromWrongClock := o.Spec.Created.After(e.Now.Add(time.Hour)) // it would hide all later failures
		if succeeded && !fromWrongClock && o.Spec.Created.After(last) {
			last = o.Spec.Created
		}
	}
	return last
}

// checkOverdue judges snapshots by their last success, which outlasts restarts and changes of the leader.
// That is a warning. The server with the schedule reports an error once it has missed two times itself.
func checkOverdue(e observe.Evidence) []issue.Issue {
	schedule, err := cron.ParseStandard(e.Config.Snapshots.Schedule)
	if err != nil || Off(e) || anyServerReports(e, func(p health.Problem) bool { return p.Code == health.SnapshotOverdue }) {
		return nil
	}
	var uptime time.Duration
	for _, m := range e.AllMachines().Servers() {
		uptime = max(uptime, m.Report.Uptime)
	}
	last := LastSuccess(e)
	if last.IsZero() && anyServerReports(e, func(p health.Problem) bool { return p.Code == health.SnapshotLost }) {
		return nil // a missing disk can have one from a minute ago
	}
	jitter := time.Duration(e.Config.Snapshots.Jitter)
	err = save.CheckOverdue(schedule, cmp.Or(last, e.Now.Add(-uptime)), e.Now, jitter)
	if err == nil {
		return nil
	}
	f := issue.NewWarning(issue.SubjectSnapshots, snapshotProblems[health.SnapshotOverdue], err.Error(), saveSnapshot, suggest.ComponentStatus(names.SnapshotSchedule))
	switch newest, found := newestSnapshot(e); {
	case !found:
		f.Text = "there is no valid snapshot"
	case newest.Spec.Created.Equal(last):
		f.Text = fmt.Sprintf("the newest valid snapshot is %s old", duration.HumanDuration(e.Now.Sub(last)))
	}
	if uptime > jitter+catchUp { // a cluster that was switched off needs no alert
		f.Object = names.SnapshotSchedule
		f = f.Raise(health.SnapshotOverdue, health.Warning, f.Cause, strings.Join(f.Next, "; "))
	}
	return []issue.Issue{f}
}

func anyServerReports(e observe.Evidence, matches func(health.Problem) bool) bool {
	return slices.ContainsFunc(e.AllMachines().Servers(), func(m observe.Machine) bool { return slices.ContainsFunc(m.Report.Problems, matches) })
}

// standbySilence is after how long a standby copy that the leader has not judged is unknown. The leader
// stores its judgement once a minute.
const standbySilence = 3 * time.Minute

// CheckStandbys reports the standby copies whose lag nobody watches, because the leader's loop hangs or fails.
func CheckStandbys(e observe.Evidence) (list []issue.Issue) {
	for _, s := range e.Volumes.List {
		judged := e.Volumes.StandbysJudged[s.Claim]
		if s.Standby == nil || judged.IsZero() || e.Now.Sub(judged) <= standbySilence {
			continue
		}
		f := issue.NewUnknown(issue.SubjectVolumes, "the standby copy of "+s.Claim+" was not checked")
		f.Cause = "the leader has not checked the standby copy for " + duration.HumanDuration(e.Now.Sub(judged))
		f.Next = []string{"on the leader: " + suggest.ComponentStatus(names.VolumeOperations)}
		list = append(list, ofClaim(f, s.Claim).Raise(issue.CheckFailed, health.Warning, f.Cause, f.Next[0]).Makes(issue.Unchecked, ""))
	}
	return list
}
