package doctor

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/robfig/cron/v3"
	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/kelp-project/kelp/pkg/admin/internal/objects"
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

// checkSnapshots reports missing, old and unusable snapshots.
func checkSnapshots(e Evidence) []Finding {
	if !e.Server || e.Cluster.Errs["snapshots"] != "" {
		return nil
	}
	var list []Finding
	for _, o := range e.Cluster.Snapshots {
		if o.Status.State == apis.SnapshotFailed {
			// The label and the location are known even if the snapshot cannot be read.
			list = append(list, warning(subjectSnapshots, fmt.Sprintf("snapshot %s is unusable", o.GetName()), o.Status.Message,
				deleting("to delete the file, and its backups of volumes unless a bucket has a copy of it",
					on(o.Labels[apis.SnapshotNodeLabel], command("kelp", "snapshot", "delete", filepath.Base(o.Spec.Location))))))
		}
	}
	list = append(list, storeProblems(e)...)
	const save = "kelp snapshot save"
	schedule := e.Config.Snapshots.Schedule
	newest, node := objects.NewestSnapshot(e.Cluster.Snapshots)
	age := e.Now.Sub(newest)
	failure := e.reported(health.SnapshotFailed)
	switch {
	case failure.Code != "":
		next := append(repairSteps(e, health.DiskFault(failure.Cause)), command("df", "-h", e.Config.SnapshotDir()), save)
		return append(list, problem(subjectSnapshots, "the last scheduled snapshot failed", failure.Cause, next...).of(failure))
	case newest.IsZero() && e.Status != nil && !overdue(schedule, e.Status.Started, e.Now):
		if len(list) == 0 && e.Config.S3.Enabled() {
			return []Finding{unknown(subjectSnapshots, "the first snapshot is not due yet, so none was uploaded to the bucket")}
		}
		if len(list) == 0 {
			return []Finding{good(subjectSnapshots, "the first snapshot is not due yet")}
		}
	case newest.IsZero():
		return append(list, warning(subjectSnapshots, "there is no valid snapshot", "", save, componentStatus(names.SnapshotSchedule)))
	case overdue(schedule, newest, e.Now) && !e.Config.Snapshots.Disable:
		return append(list, warning(subjectSnapshots, fmt.Sprintf("the newest valid snapshot is %s old", duration.HumanDuration(age)), "", save, componentStatus(names.SnapshotSchedule)))
	case len(list) == 0:
		i := slices.IndexFunc(e.Cluster.Snapshots, func(o apis.Snapshot) bool { return o.Spec.Node == node && o.Spec.Created.Equal(newest) })
		return []Finding{judgeNewest(e.Cluster.Snapshots[i], age, e.Config.S3.Enabled())}
	}
	return list
}

// uploadTime is how long a new snapshot may be without a copy.
const uploadTime = 15 * time.Minute

// judgeNewest says what is known about the newest valid snapshot.
func judgeNewest(o apis.Snapshot, age time.Duration, hasBucket bool) Finding {
	text := fmt.Sprintf("the newest snapshot was created %s ago on %s", duration.HumanDuration(max(0, age)), o.Spec.Node)
	switch {
	case strings.Contains(o.Status.Message, " lacks "):
		return warning(subjectSnapshots, "the newest snapshot is incomplete", o.Status.Message, on(o.Spec.Node, "kelp snapshot list -o wide"))
	case !hasBucket:
		return good(subjectSnapshots, "%s, where its file was verified; there is no bucket", text)
	case o.Status.Uploaded != "":
		return good(subjectSnapshots, "%s and uploaded; kelp status shows when the bucket was checked", text)
	case age < uploadTime:
		return unknown(subjectSnapshots, text+", and is not uploaded yet")
	}
	return warning(subjectSnapshots, text+", and is not uploaded", "", on(o.Spec.Node, componentStatus(names.SnapshotUpload)))
}

// storeProblems returns what this server reports about its directory and the bucket.
func storeProblems(e Evidence) (list []Finding) {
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
		p, finding := e.reported(known.code), problem
		if p.Severity == health.Warning {
			finding = warning
		}
		if p.Code != "" {
			list = append(list, finding(subjectSnapshots, known.text, p.Cause, p.Remedy).of(p))
		}
	}
	return list
}
