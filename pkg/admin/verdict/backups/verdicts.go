package backups

import (
	"maps"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/admin/finding"
	"github.com/kelp-project/kelp/pkg/admin/verdict"
	"github.com/kelp-project/kelp/pkg/admin/verdict/evidence"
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
func IsAbout(f finding.Finding) bool {
	isOfClaim := slices.Contains(ofClaims, f.Code) && strings.Contains(f.Object, "/")
	return isOfSnapshots(f.Code) || isOfClaim
}

// Judge returns a verdict about the snapshots, and one about the backups of each claim. Reported are the
// findings of servers for which IsAbout holds.
func Judge(e evidence.Evidence, reported []finding.Finding) (list verdict.List) {
	snapshots := verdict.Verdict{Category: verdict.Backup, Kind: KindSnapshots, Name: "snapshots", Summary: "snapshots have problems", Findings: CheckPlace(e)}
	byClaim := map[string][]finding.Finding{}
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

func judgeSnapshots(e evidence.Evidence, v verdict.Verdict) verdict.Verdict {
	if e.Lacks("snapshots") {
		v.Findings = append(v.Findings, finding.NewUnknown(finding.SubjectSnapshots, "cannot list snapshots: "+e.Cluster.Errs["snapshots"]))
	} else {
		v.Findings = append(v.Findings, checkObjects(e)...)
	}
	v.State = verdict.StateOf(v.Findings)
	switch {
	case v.State == verdict.Unchecked:
		v.Summary = "the snapshots"
	case hasCode(v.Findings, health.SnapshotOverdue):
		v.State = verdict.Failing
		v.Summary = "snapshots are overdue"
	case hasCode(v.Findings, health.SnapshotFailed):
		v.State = verdict.Failing
		v.Summary = "snapshots fail"
	}
	return v
}

func judgeClaim(s volumelist.Status, reported, omitted []finding.Finding) verdict.Verdict {
	v := verdict.Verdict{Category: verdict.Backup, Kind: "PersistentVolumeClaim", Findings: reported, Summary: "with backup problems"}
	v.Namespace, v.Name, _ = strings.Cut(s.Claim, "/")
	if s.Unprotected != "" && !hasCode(reported, health.VolumeBackupFailed, health.VolumeBackupDamaged) { // the leader is late, or hangs
		f := finding.NewWarning(finding.SubjectVolumes, "the volume of "+s.Claim+" has no recent backup", s.Unprotected, "kelp doctor")
		v.Findings = append(v.Findings, finding.Merge(health.VolumeBackupFailed, s.Claim, f)...)
	}
	forgotten := finding.Merge(health.VolumeBackupFailed, s.Claim, omitted...)
	v.Findings = append(v.Findings, forgotten...)
	v.State = verdict.StateOf(v.Findings)
	switch {
	case len(forgotten) > 0:
		v.Summary = "left out of backups"
	case s.Lost && s.Operation == "":
		v.Findings = append(v.Findings, finding.Merge(verdict.VolumeLost, s.Claim, checkLostVolume("the volume of "+s.Claim, s))...)
		v.State = verdict.Failing
		v.Summary = "on a node that has left"
	case s.Unprotected != "":
		v.State = verdict.Failing
		v.Summary = "without a recent backup"
	case hasCode(v.Findings, health.VolumeRecreated):
		v.Summary = "with former data to decide on"
	case hasCode(v.Findings, health.StandbyMissing, health.StandbyLagging, health.StandbyImages):
		v.Summary = "with standby problems"
	}
	return v
}

func hasCode(list []finding.Finding, codes ...health.Code) bool {
	return slices.ContainsFunc(list, func(f finding.Finding) bool { return slices.Contains(codes, f.Code) })
}
