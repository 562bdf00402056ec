package backups

import (
	"maps"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/volumes/volumelist"
)

// KindSnapshots is the kind of the verdict about the snapshots of all servers.
const KindSnapshots = "Snapshots"

// ofClaims are the codes of the problems that the leader reports about the backups and copies of a claim.
var ofClaims = []health.Code{
	health.VolumeBackupFailed, health.VolumeBackupDamaged, health.VolumeCheckFailed, health.VolumeShrank, health.StandbyMissing, health.StandbyLagging,
	health.StandbyImages, health.VolumeRecreated,
}

// IsAbout reports whether a finding that a server has reported is about backups, and not about that server.
func IsAbout(f issue.Issue) bool {
	isOfClaim := slices.Contains(ofClaims, f.Code) && strings.Contains(f.Object, "/")
	return isOfSnapshots(f.Code) || isOfClaim
}

// Judge returns a verdict about the snapshots, and one about the backups of each claim. Reported are the
// findings of servers for which IsAbout holds.
func Judge(e observe.Evidence, reported []issue.Issue) (list issue.Verdicts) {
	snapshots := issue.Verdict{Category: issue.Backup, Kind: KindSnapshots, Name: "snapshots", Summary: "snapshots have problems", Findings: CheckPlace(e)}
	byClaim := map[string][]issue.Issue{}
	for _, f := range slices.Concat(reported, CheckStandbys(e)) {
		if isOfSnapshots(f.Code) {
			snapshots.Findings = append(snapshots.Findings, f)
		} else {
			byClaim[f.Object] = append(byClaim[f.Object], f)
		}
	}
	list = append(list, judgeSnapshots(e, snapshots))
	for _, s := range e.Volumes.List {
		list = append(list, judgeClaim(s, byClaim[s.Claim], checkOmitted(e, s)))
		delete(byClaim, s.Claim)
	}
	for _, claim := range slices.Sorted(maps.Keys(byClaim)) { // backups outlast their claims
		list = append(list, judgeClaim(volumelist.Status{Claim: claim}, byClaim[claim], nil))
	}
	return list
}

func judgeSnapshots(e observe.Evidence, v issue.Verdict) issue.Verdict {
	if e.Lacks("snapshots") {
		v.Findings = append(v.Findings, issue.NewUnknown(issue.SubjectSnapshots, "cannot list snapshots: "+e.Cluster.Errs["snapshots"]))
	} else {
		v.Findings = append(v.Findings, checkObjects(e)...)
	}
	v.State = issue.StateOf(v.Findings)
	switch {
	case v.State == issue.Unchecked:
		v.Summary = "the snapshots"
	case hasCode(v.Findings, health.SnapshotOverdue):
		v.State = issue.Failing
		v.Summary = "snapshots are overdue"
	case hasCode(v.Findings, health.SnapshotFailed):
		v.State = issue.Failing
		v.Summary = "snapshots fail"
	}
	return v
}

func judgeClaim(s volumelist.Status, reported, omitted []issue.Issue) issue.Verdict {
	v := issue.Verdict{Category: issue.Backup, Kind: "PersistentVolumeClaim", Findings: reported, Summary: "with backup problems"}
	v.Namespace, v.Name, _ = strings.Cut(s.Claim, "/")
	if s.Unprotected != "" && !hasCode(reported, health.VolumeBackupFailed, health.VolumeBackupDamaged) { // the leader is late, or hangs
		f := issue.NewWarning(issue.SubjectVolumes, "the volume of "+s.Claim+" has no recent backup", s.Unprotected, "kelp doctor")
		v.Findings = append(v.Findings, issue.Merge(health.VolumeBackupFailed, s.Claim, f)...)
	}
	forgotten := issue.Merge(health.VolumeBackupFailed, s.Claim, omitted...)
	v.Findings = append(v.Findings, forgotten...)
	v.State = issue.StateOf(v.Findings)
	switch {
	case len(forgotten) > 0:
		v.Summary = "left out of backups"
	case s.Lost && s.Operation == "":
		v.Findings = append(v.Findings, issue.Merge(issue.VolumeLost, s.Claim, checkLostVolume("the volume of "+s.Claim, s))...)
		v.State = issue.Failing
		v.Summary = "on a node that has left"
	case s.Unprotected != "":
		v.State = issue.Failing
		v.Summary = "without a recent backup"
	case hasCode(v.Findings, health.VolumeRecreated):
		v.Summary = "with former data to decide on"
	case hasCode(v.Findings, health.StandbyMissing, health.StandbyLagging, health.StandbyImages):
		v.Summary = "with standby problems"
	}
	return v
}

func hasCode(list []issue.Issue, codes ...health.Code) bool {
	return slices.ContainsFunc(list, func(f issue.Issue) bool { return slices.Contains(codes, f.Code) })
}
