package doctor

import (
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/supervisor"
	"github.com/kelp-project/kelp/pkg/volumes/volumelist"
)

// No component reports a problem in these states, as if its loop hung.
func TestLoopsAreOverdueByTheirLastSuccess(t *testing.T) {
	t.Parallel()
	const snapshots = "snapshot-overdue snapshot-schedule warning"
	old := snapshotObject("old", "Good", noon.AddDate(0, 0, -1))
	old.Status.Uploaded = "s3://b/old"
	withoutSnapshots := func(e *observe.Evidence) {
		e.Cluster.Snapshots = nil
		e.Status.Started = noon.AddDate(0, 0, -2)
	}
	certificate := func(daysLeft int) func(*observe.Evidence) {
		return func(e *observe.Evidence) {
			c := objects.Certificate{NotBefore: noon.AddDate(0, 0, daysLeft-90), NotAfter: noon.AddDate(0, 0, daysLeft)}
			c.Host = "shop.test"
			e.Cluster.Certificates = []objects.Certificate{c}
		}
	}
	for name, c := range map[string]struct {
		change func(*observe.Evidence)
		want   []string
	}{
		"recent snapshot":           {func(*observe.Evidence) {}, nil},
		"old snapshot":              {func(e *observe.Evidence) { e.Cluster.Snapshots[0] = old }, []string{snapshots}},
		"incomplete snapshot":       {func(e *observe.Evidence) { e.Cluster.Snapshots[0].Status.Incomplete = true }, []string{snapshots}},
		"snapshot of a wrong clock": {func(e *observe.Evidence) { e.Cluster.Snapshots[0].Spec.Created = noon.AddDate(1, 0, 0) }, []string{snapshots}},
		"no upload":                 {func(e *observe.Evidence) { e.Config.S3.Bucket = "b" }, []string{snapshots}},
		"no schedule": {func(e *observe.Evidence) {
			e.Cluster.Snapshots[0] = old
			e.Config.Snapshots.Disable = true
		}, nil},
		"just switched on": {func(e *observe.Evidence) {
			e.Cluster.Snapshots[0] = old
			e.Status.Started = noon.Add(-time.Minute)
		}, nil},
		"missing disk, which has its own alert": {func(e *observe.Evidence) {
			withoutSnapshots(e)
			e.Status.Problems = []health.Problem{health.Problem{Code: health.SnapshotLost}.Complete(names.Snapshots, noon)}
		}, nil},
		"no snapshot": {withoutSnapshots, []string{snapshots}},
		"old backup": {func(e *observe.Evidence) {
			e.Volumes.List = []volumelist.Status{{Claim: "shop/data", Unprotected: "its last backup is old"}}
		}, []string{"volume-backup-failed shop/data warning"}},
		"standby that nobody judges": {func(e *observe.Evidence) {
			e.Volumes.List = []volumelist.Status{{Claim: "shop/data", Standby: &volumelist.StandbyStatus{}}}
			e.Volumes.StandbysJudged = map[string]time.Time{"shop/data": noon.Add(-time.Hour)}
		}, []string{"check-failed shop/data warning"}},
		"renewal is just due": {certificate(29), nil},
		"renewal is late":     {certificate(10), []string{"site-certificate shop.test warning"}},
		"renewal never came":  {certificate(-1), []string{"site-certificate shop.test error"}},
	} {
		t.Run(name, func(t *testing.T) {
			e := healthy()
			e.Cluster.Snapshots = append(e.Cluster.Snapshots, old)
			c.change(&e)
			checkSurveyed(t, surveyOf(e).Problems, c.want...)
		})
	}
}

func TestDoctorSaysThatBackupsShareTheFateOfTheData(t *testing.T) {
	t.Parallel()
	for risk, level := range map[store.Risk]issue.Level{store.SameDisk: issue.Note, store.InMemory: issue.Warning} {
		e := healthy()
		e.Machines.List = []observe.Machine{{Name: "b", Server: true, Report: observe.Report{BackupRisk: risk}}}
		if text := printed(t, Diagnose(e)); inOrder(text, []string{store.SameDisk.Describe()}) {
			t.Errorf("%s: two servers take turns, and the doctor says\n%s", risk, text)
		}
		e.Config.Snapshots.Dir = "/srv/backups"
		r := Diagnose(e)
		text := printed(t, r)
		if !inOrder(text, []string{string(level), "the backups on b are " + risk.Describe()}) || (r.Concerns != "") != (level == issue.Warning) {
			t.Errorf("%s: got\n%s", risk, text)
		}
	}
}

func TestServerWithoutTheBackupDirectoryOfOtherServersIsAWarning(t *testing.T) {
	t.Parallel()
	joined := observe.Machine{Name: "b", Server: true, Report: observe.Report{BackupRisk: store.SameDisk}}
	for _, hasDir := range []bool{true, false} { // an older release or a failed check of the disk also reports no risk
		e := healthy()
		e.Machines.List = []observe.Machine{{Name: "a", Server: true, Report: observe.Report{HasBackupDir: hasDir}}, joined}
		text := printed(t, Diagnose(e))
		if inOrder(text, []string{"warning", "the backups on b", "kelp snapshot setup DIRECTORY"}) != hasDir {
			t.Errorf("with HasBackupDir %t on the other server: got\n%s", hasDir, text)
		}
	}
}

func TestHangingBackupDiskIsOneProblemWithItsMissedSnapshots(t *testing.T) {
	t.Parallel()
	e := healthy()
	e.Config.Snapshots.Dir = "/mnt/nas"
	e.Disks = []health.Problem{{Code: issue.CheckFailed, Object: "/mnt/nas"}}
	e.Status.Components = append(e.Status.Components, supervisor.Status{Name: names.SnapshotSchedule, State: supervisor.Degraded})
	e.Status.Problems = []health.Problem{
		health.Problem{Code: health.SnapshotFailed}.Complete(names.SnapshotSchedule, noon),
		health.Problem{Code: health.DiskUnresponsive, Object: "/mnt/nas", Cause: "the disk does not respond"}.Complete(names.Disks, noon),
		health.Problem{Code: health.SnapshotOverdue}.Complete(names.SnapshotSchedule, noon),
	}
	text := printed(t, Diagnose(e))
	want := []string{"/mnt/nas: the disk does not respond", "effects: ", "a successful snapshot is overdue", ": 1 problem; needs attention: 1 node with problems, snapshots are overdue"}
	if !inOrder(text, want) {
		t.Errorf("got\n%s", text)
	}
}
