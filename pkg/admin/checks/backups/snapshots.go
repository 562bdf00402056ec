package backups

import (
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/util/duration"

	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/backup/store"
	"github.com/kelp-project/kelp/pkg/health"
)

const saveSnapshot = "kelp snapshot save"

// CheckSnapshots reports missing, old and unusable snapshots.
func CheckSnapshots(e observe.Evidence) []issue.Issue {
	if !e.Server {
		return nil
	}
	listed := issue.Has(issue.Backup, snapshots, issue.Ready)
	listed.Brief = "the snapshots"
	if e.Lacks("snapshots") {
		return []issue.Issue{listed}
	}
	return append(checkSnapshots(e), listed)
}

func checkSnapshots(e observe.Evidence) []issue.Issue {
	list := ownProblems(e)
	for _, f := range checkObjects(e) {
		list = append(list, ofSnapshots(f))
	}
	dirFails := func(p health.Problem) bool { return p.Object == e.Config.SnapshotDir() && p.Severity == health.Error }
	if len(list) > 0 || anyServerReports(e, func(p health.Problem) bool { return isOfSnapshots(p.Code) || dirFails(p) }) {
		return list
	}
	newest, found := newestSnapshot(e)
	switch {
	case found:
		return []issue.Issue{judgeNewest(newest, e.Now.Sub(newest.Spec.Created), e.Config.S3.Enabled())}
	case Off(e):
		return []issue.Issue{{Level: issue.Note, Subject: issue.SubjectSnapshots, Text: "there is no snapshot, and none is scheduled", Next: []string{saveSnapshot}}}
	case e.Config.S3.Enabled():
		return []issue.Issue{issue.NewUnknown(issue.SubjectSnapshots, "the first snapshot is not due yet, so none was uploaded to the bucket")}
	}
	return []issue.Issue{issue.NewGood(issue.SubjectSnapshots, "the first snapshot is not due yet")}
}

// checkObjects returns what needs attention according to the Snapshot objects of all servers.
func checkObjects(e observe.Evidence) (list []issue.Issue) {
	for _, o := range e.Cluster.Snapshots {
		if o.Status.State == apis.SnapshotFailed {
			// The label and the location are known even if the snapshot cannot be read.
			list = append(list, issue.NewWarning(issue.SubjectSnapshots, fmt.Sprintf("snapshot %s is unusable", o.GetName()), o.Status.Message,
				suggest.Deleting("to delete the file, and its backups of volumes unless a bucket has a copy of it",
					suggest.On(o.Labels[apis.SnapshotNodeLabel], suggest.Command("kelp", "snapshot", "delete", filepath.Base(o.Spec.Location))))))
		}
	}
	list = append(list, checkOverdue(e)...)
	newest, found := newestSnapshot(e)
	if !found || anyServerReports(e, func(p health.Problem) bool { return isOfSnapshots(p.Code) }) {
		return list
	}
	if f := judgeNewest(newest, e.Now.Sub(newest.Spec.Created), e.Config.S3.Enabled() && !Off(e)); f.NeedsAttention() {
		list = append(list, f)
	}
	return list
}

func newestSnapshot(e observe.Evidence) (newest apis.Snapshot, found bool) {
	newest = objects.NewestSnapshot(e.Cluster.Snapshots, e.Now)
	return newest, !newest.Spec.Created.IsZero()
}

// uploadTime is how long a new snapshot may be without a copy.
const uploadTime = 15 * time.Minute

// judgeNewest says what is known about the newest valid snapshot.
func judgeNewest(o apis.Snapshot, age time.Duration, hasBucket bool) issue.Issue {
	text := fmt.Sprintf("the newest snapshot was created %s ago on %s", duration.HumanDuration(max(0, age)), o.Spec.Node)
	switch {
	case o.Status.Incomplete:
		return issue.NewWarning(issue.SubjectSnapshots, "the newest snapshot is incomplete", o.Status.Message, suggest.On(o.Spec.Node, "kelp snapshot list -o wide"))
	case !hasBucket:
		return issue.NewGood(issue.SubjectSnapshots, "%s, where its file was verified; there is no bucket", text)
	case o.Status.Uploaded != "":
		return issue.NewGood(issue.SubjectSnapshots, "%s and uploaded; kelp status shows when the bucket was checked", text)
	case age < uploadTime:
		return issue.NewUnknown(issue.SubjectSnapshots, text+", and is not uploaded yet")
	}
	return issue.NewWarning(issue.SubjectSnapshots, text+", and is not uploaded", "", suggest.On(o.Spec.Node, suggest.ComponentStatus(names.SnapshotUpload)))
}

// snapshotProblems has a text for each problem that servers report about snapshots.
var snapshotProblems = map[health.Code]string{
	health.SnapshotFailed:     "the last scheduled snapshot failed",
	health.SnapshotUpload:     "snapshots cannot be uploaded",
	health.SnapshotLost:       "stored backups are missing or damaged",
	health.SnapshotIncomplete: "the last snapshot is incomplete",
	health.SnapshotOverdue:    "a successful snapshot is overdue",
	health.SnapshotUnchecked:  "the copies in the bucket cannot be checked",
}

func isOfSnapshots(code health.Code) bool { return snapshotProblems[code] != "" }

// Describes reports whether the doctor gets a finding for a problem of this machine from CheckSnapshots.
func Describes(e observe.Evidence, p health.Problem) bool {
	return isOfSnapshots(p.Code) && e.Server && e.API.Available() && !e.Lacks("snapshots")
}

// ownProblems returns what this server reports about its schedule, its directory and the bucket.
func ownProblems(e observe.Evidence) (list []issue.Issue) {
	if e.Status == nil {
		return nil
	}
	for _, p := range e.Status.Problems {
		if !isOfSnapshots(p.Code) {
			continue
		}
		f := issue.FromProblem(p).Follows(issue.DirectoryHangs(e.Config.SnapshotDir()))
		f.Subject = issue.SubjectSnapshots
		f.About = snapshots
		f.Text = snapshotProblems[p.Code]
		switch p.Code {
		case health.SnapshotFailed:
			f.Next = append(suggest.RepairSteps(e, health.DiskFault(p.Cause)), suggest.Command("df", "-h", e.Config.SnapshotDir()), saveSnapshot)
		case health.SnapshotOverdue: // its remedy leads to the doctor
			f.Next = []string{suggest.ComponentLog(e, names.SnapshotSchedule), saveSnapshot}
		}
		list = append(list, f)
	}
	return list
}

// CheckPlace reports backups that would be lost with the data. The disk of the data is only a note, because
// each new cluster has its snapshots there. It is a warning if other servers save elsewhere, because a server
// that joins does not get their setting snapshots.dir.
func CheckPlace(e observe.Evidence) (list []issue.Issue) {
	if e.Datastore.External() {
		return nil
	}
	servers := map[store.Risk][]string{}
	var withDir, withoutDir []string
	for _, m := range e.Machines.Servers() {
		servers[m.Report.BackupRisk] = append(servers[m.Report.BackupRisk], m.Name)
		switch {
		case m.Report.HasBackupDir && m.Report.BackupRisk == "":
			withDir = append(withDir, m.Name)
		case m.Report.BackupRisk == store.SameDisk:
			withoutDir = append(withoutDir, m.Name)
		}
	}
	add := func(risk store.Risk, level issue.Level) {
		if len(servers[risk]) == 0 {
			return
		}
		slices.Sort(servers[risk])
		text := "the backups on " + issue.FirstNames(servers[risk]) + " are " + risk.Describe()
		next := []string{"store them in a bucket, or in a directory on another disk, with kelp snapshot setup"}
		list = append(list, ofSnapshots(issue.Issue{Level: level, Subject: issue.SubjectSnapshots, Text: text, Next: next}))
	}
	add(store.InMemory, issue.Warning)
	if len(withDir) == 0 && TakesTurns(e) {
		return list
	}
	if len(withDir) == 0 || len(withoutDir) == 0 {
		add(store.SameDisk, issue.Note)
		return list
	}
	slices.Sort(withDir)
	slices.Sort(withoutDir)
	text := "the backups on " + issue.FirstNames(withoutDir) + " are " + store.SameDisk.Describe() +
		", unlike the backups on " + issue.FirstNames(withDir)
	f := issue.NewWarning(issue.SubjectSnapshots, text, "the servers have different directories for backups, and the leader saves the backups",
		"mount the directory for backups on each server, and run: kelp snapshot setup DIRECTORY")
	return append(list, ofSnapshots(f))
}
