package backups

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/robfig/cron/v3"
	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/kelp-project/kelp/pkg/admin/finding"
	"github.com/kelp-project/kelp/pkg/admin/internal/objects"
	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/verdict/evidence"
	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/health"
)

// minOverdueAge is four times the default interval between snapshots.
const minOverdueAge = 24 * time.Hour

// overdue reports whether the last snapshot is old and two more were due since.
func overdue(schedule string, last, now time.Time) bool {
	s, err := cron.ParseStandard(schedule)
	return now.Sub(last) > minOverdueAge && (err != nil || !s.Next(s.Next(last.In(now.Location()))).After(now))
}

// CheckSnapshots reports missing, old and unusable snapshots.
func CheckSnapshots(e evidence.Evidence) []finding.Finding {
	if !e.Server || e.Cluster.Errs["snapshots"] != "" {
		return nil
	}
	var list []finding.Finding
	for _, o := range e.Cluster.Snapshots {
		if o.Status.State == apis.SnapshotFailed {
			// The label and the location are known even if the snapshot cannot be read.
			list = append(list, finding.NewWarning(finding.SubjectSnapshots, fmt.Sprintf("snapshot %s is unusable", o.GetName()), o.Status.Message,
				suggest.Deleting("to delete the file, and its backups of volumes unless a bucket has a copy of it",
					suggest.On(o.Labels[apis.SnapshotNodeLabel], suggest.Command("kelp", "snapshot", "delete", filepath.Base(o.Spec.Location))))))
		}
	}
	list = append(list, storeProblems(e)...)
	const save = "kelp snapshot save"
	schedule := e.Config.Snapshots.Schedule
	newest, node := objects.NewestSnapshot(e.Cluster.Snapshots)
	age := e.Now.Sub(newest)
	failure := e.Reported(health.SnapshotFailed)
	switch {
	case failure.Code != "":
		next := append(suggest.RepairSteps(e, health.DiskFault(failure.Cause)), suggest.Command("df", "-h", e.Config.SnapshotDir()), save)
		return append(list, finding.NewProblem(finding.SubjectSnapshots, "the last scheduled snapshot failed", failure.Cause, next...).Of(failure))
	case newest.IsZero() && e.Status != nil && !overdue(schedule, e.Status.Started, e.Now):
		if len(list) == 0 && e.Config.S3.Enabled() {
			return []finding.Finding{finding.NewUnknown(finding.SubjectSnapshots, "the first snapshot is not due yet, so none was uploaded to the bucket")}
		}
		if len(list) == 0 {
			return []finding.Finding{finding.NewGood(finding.SubjectSnapshots, "the first snapshot is not due yet")}
		}
	case newest.IsZero():
		return append(list, finding.NewWarning(finding.SubjectSnapshots, "there is no valid snapshot", "", save, suggest.ComponentStatus(names.SnapshotSchedule)))
	case overdue(schedule, newest, e.Now) && !e.Config.Snapshots.Disable:
		return append(list, finding.NewWarning(finding.SubjectSnapshots, fmt.Sprintf("the newest valid snapshot is %s old", duration.HumanDuration(age)), "", save, suggest.ComponentStatus(names.SnapshotSchedule)))
	case len(list) == 0:
		i := slices.IndexFunc(e.Cluster.Snapshots, func(o apis.Snapshot) bool { return o.Spec.Node == node && o.Spec.Created.Equal(newest) })
		return []finding.Finding{judgeNewest(e.Cluster.Snapshots[i], age, e.Config.S3.Enabled())}
	}
	return list
}

// uploadTime is how long a new snapshot may be without a copy.
const uploadTime = 15 * time.Minute

// judgeNewest says what is known about the newest valid snapshot.
func judgeNewest(o apis.Snapshot, age time.Duration, hasBucket bool) finding.Finding {
	text := fmt.Sprintf("the newest snapshot was created %s ago on %s", duration.HumanDuration(max(0, age)), o.Spec.Node)
	switch {
	case strings.Contains(o.Status.Message, " lacks "):
		return finding.NewWarning(finding.SubjectSnapshots, "the newest snapshot is incomplete", o.Status.Message, suggest.On(o.Spec.Node, "kelp snapshot list -o wide"))
	case !hasBucket:
		return finding.NewGood(finding.SubjectSnapshots, "%s, where its file was verified; there is no bucket", text)
	case o.Status.Uploaded != "":
		return finding.NewGood(finding.SubjectSnapshots, "%s and uploaded; kelp status shows when the bucket was checked", text)
	case age < uploadTime:
		return finding.NewUnknown(finding.SubjectSnapshots, text+", and is not uploaded yet")
	}
	return finding.NewWarning(finding.SubjectSnapshots, text+", and is not uploaded", "", suggest.On(o.Spec.Node, suggest.ComponentStatus(names.SnapshotUpload)))
}

// storeProblems returns what this server reports about its directory and the bucket.
func storeProblems(e evidence.Evidence) (list []finding.Finding) {
	for _, known := range []struct {
		code health.Code
		text string
	}{
		{health.SnapshotUpload, "snapshots cannot be uploaded"},
		{health.SnapshotLost, "stored backups are missing or damaged"},
		{health.SnapshotIncomplete, "the last snapshot is incomplete"},
		{health.SnapshotOverdue, "a successful snapshot is overdue"},
		{health.SnapshotUnchecked, "the copies in the bucket cannot be checked"},
	} {
		p, newFinding := e.Reported(known.code), finding.NewProblem
		if p.Severity == health.Warning {
			newFinding = finding.NewWarning
		}
		if p.Code != "" {
			list = append(list, newFinding(finding.SubjectSnapshots, known.text, p.Cause, p.Remedy).Of(p))
		}
	}
	return list
}
