package backups

import (
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/admin/observe/references"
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

// Adopt returns what a server has reported as an issue of the snapshots or of the backups of a claim, if it is about these.
func Adopt(f issue.Issue) issue.Issue {
	switch {
	case isOfSnapshots(f.Code):
		return ofSnapshots(f)
	case !slices.Contains(ofClaims, f.Code) || !strings.Contains(f.Object, "/"):
		return f
	case f.Code == health.VolumeRecreated:
		return ofClaim(f, f.Object).Makes(issue.Degraded, "with former data to decide on")
	case f.Code == health.StandbyMissing, f.Code == health.StandbyLagging, f.Code == health.StandbyImages:
		return ofClaim(f, f.Object).Makes(issue.Degraded, "with standby problems")
	}
	return ofClaim(f, f.Object).Makes(issue.Degraded, "with backup problems")
}

var snapshots = objects.Name{Kind: KindSnapshots, Name: "snapshots"}

// ofSnapshots returns an issue with the state that it gives the snapshots.
func ofSnapshots(f issue.Issue) issue.Issue {
	f = f.On(issue.Backup, snapshots)
	switch {
	case f.Code == health.SnapshotOverdue:
		return f.Makes(issue.Failing, "snapshots are overdue")
	case f.Code == health.SnapshotFailed:
		return f.Makes(issue.Failing, "snapshots fail")
	case f.NeedsAttention():
		return f.Makes(issue.Degraded, "snapshots have problems")
	}
	return f
}

// ofClaim returns an issue about the backups of a claim, which is given as namespace/name.
func ofClaim(f issue.Issue, claim string) issue.Issue {
	namespace, name, _ := strings.Cut(claim, "/")
	f.Object = claim
	return f.On(issue.Backup, objects.Name{Kind: references.Claim, Namespace: namespace, Name: name})
}

// judgeClaim gives the backups of a claim their state. checkVolume says the same to the doctor.
func judgeClaim(e observe.Evidence, s volumelist.Status) []issue.Issue {
	list := []issue.Issue{ofClaim(issue.Issue{}, s.Claim).Makes(issue.Ready, "")}
	name := "the volume of " + s.Claim
	switch {
	case s.Lost && s.Operation == "":
		list = append(list, ofClaim(checkLostVolume(name, s), s.Claim).Alerting(issue.VolumeLost).Makes(issue.Failing, "on a node that has left").Unprinted())
	case s.Lost:
		list = append(list, issue.Undecided(issue.VolumeLost, s.Claim))
	}
	if s.Unprotected == "" {
		return list
	}
	f := ofClaim(issue.NewWarning(issue.SubjectVolumes, name+" has no recent backup", s.Unprotected, "kelp doctor"), s.Claim)
	f = f.Alerting(health.VolumeBackupFailed).Makes(issue.Failing, "without a recent backup").Unprinted()
	isReported := anyServerReports(e, func(p health.Problem) bool {
		return p.Object == s.Claim && (p.Code == health.VolumeBackupFailed || p.Code == health.VolumeBackupDamaged)
	})
	if isReported { // otherwise the leader is late, or hangs
		f.Alert = ""
		f.Summary = ""
	}
	return append(list, f)
}
