package doctor

import (
	"fmt"
	"path/filepath"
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
				on(o.Labels[apis.SnapshotNodeLabel], command("kelp", "snapshot", "delete", filepath.Base(o.Spec.Location)))))
		}
	}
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
		return append(list, good(subjectSnapshots, "the first snapshot is not due yet"))
	case newest.IsZero():
		return append(list, warning(subjectSnapshots, "there is no valid snapshot", "", save, componentStatus(names.SnapshotSchedule)))
	case overdue(schedule, newest, e.Now) && !e.Config.Snapshots.Disable:
		return append(list, warning(subjectSnapshots, fmt.Sprintf("the newest valid snapshot is %s old", duration.HumanDuration(age)), "", save, componentStatus(names.SnapshotSchedule)))
	case len(list) == 0:
		return []Finding{good(subjectSnapshots, "the newest snapshot was created %s ago on %s and verified", duration.HumanDuration(max(0, age)), node)}
	}
	return list
}
