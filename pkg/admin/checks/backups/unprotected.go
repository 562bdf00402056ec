package backups

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/robfig/cron/v3"

	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/nodefacts"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/volumelist"
)

// Unprotected is what a mistake or the loss of a machine would destroy. It is no part of a verdict.
type Unprotected struct {
	// NoBackup are the claims without a backup that a restore would take.
	NoBackup []string `json:"noBackup,omitempty"`
	// NoCopy are the other claims whose recent backups are all on the machine of their volume, and that have no standby copy.
	NoCopy []string `json:"noCopyOnAnotherMachine,omitempty"`
	// NoSheet is set if backups go to a bucket or directory, and no full recovery sheet has the current token.
	NoSheet bool `json:"noRecoverySheet,omitempty"`
}

// FindUnprotected returns what the evidence does not show to be protected. It leaves out excluded claims.
func FindUnprotected(e observe.Evidence) Unprotected {
	u := Unprotected{NoSheet: e.LacksSheet}
	for _, s := range e.Volumes.List {
		switch {
		case s.Excluded:
		case len(s.Usable) == 0:
			u.NoBackup = append(u.NoBackup, s.Claim)
		case !hasCopyElsewhere(e, s):
			u.NoCopy = append(u.NoCopy, s.Claim)
		}
	}
	return u
}

func hasCopyElsewhere(e observe.Evidence, s volumelist.Status) bool {
	if s.Standby != nil && !s.Standby.Current.IsZero() {
		return true
	}
	own, _ := e.Machines.Named(s.Node)
	remote := own.Report.RemoteBackupDir
	return slices.ContainsFunc(s.Usable, func(b repository.Stored) bool {
		at := b.Repository.Location
		isRemote := remote != "" && path.Clean(at.Path) == path.Clean(remote)
		isElsewhere := at.InBucket() || at.Server != s.Node || isRemote
		return isElsewhere && !isLeftBehind(e.Config.Snapshots, b.Time, s.Usable[0].Time)
	})
}

// isLeftBehind reports whether a backup is in a place that gets no new ones. Two servers that take turns are one
// period apart, or two after a failed snapshot.
func isLeftBehind(cfg config.Snapshots, backup, newest time.Time) bool {
	schedule, err := cron.ParseStandard(cfg.Schedule)
	return err == nil && newest.After(schedule.Next(schedule.Next(schedule.Next(backup))))
}

// String returns the end of the last line of the status, or "".
func (u Unprotected) String() string {
	var parts []string
	if len(u.NoBackup) > 0 {
		parts = append(parts, fmt.Sprintf("%s without a backup", firstClaims(u.NoBackup)))
	}
	if len(u.NoCopy) > 0 {
		parts = append(parts, fmt.Sprintf("%s without a copy on another machine", firstClaims(u.NoCopy)))
	}
	if u.NoSheet {
		parts = append(parts, "no recovery sheet")
	}
	return strings.Join(parts, "; ")
}

func firstClaims(claims []string) string {
	const most = 3
	if len(claims) <= most {
		return strings.Join(claims, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(claims[:most], ", "), len(claims)-most)
}

// isSetUp reports whether a person has chosen a bucket or a directory for backups.
func isSetUp(cfg config.Config) bool {
	return cfg.S3.Enabled() || cfg.Snapshots.SharedDir != "" || cfg.Snapshots.Dir != ""
}

// LacksSecondCopy reports whether a single server keeps all backups, because no other server can take turns with it.
func LacksSecondCopy(e observe.Evidence) bool { return possibleKeepers(e) == 1 }

// TakesTurns reports whether two servers keep the backups, so that the loss of one disk destroys only some.
func TakesTurns(e observe.Evidence) bool { return possibleKeepers(e) > 1 }

// possibleKeepers returns how many servers could take turns. It is 0 if that is unknown, or if there is no need.
func possibleKeepers(e observe.Evidence) int {
	if !e.Server || e.API.Fault() != "" || e.Lacks("nodes") || Off(e) || isSetUp(e.Config) {
		return 0
	}
	keepers := 0
	for i := range e.Cluster.Nodes {
		if n := &e.Cluster.Nodes[i]; objects.IsServer(n) && nodefacts.RunsPods(n) {
			keepers++
		}
	}
	if keepers == 0 { // then any two servers take turns
		keepers = len(e.AllMachines().Servers())
	}
	return max(keepers, 1)
}

// checkOmitted reports a claim that backups leave out although it is not excluded. That needs attention only if kelp
// could back it up, and a person has asked for backups and so expects one.
func checkOmitted(e observe.Evidence, s volumelist.Status) []issue.Issue {
	if s.Omitted == "" || s.Excluded || !e.Config.Snapshots.Volumes {
		return nil
	}
	namespace, claim, _ := strings.Cut(s.Claim, "/")
	f := issue.NewWarning(issue.SubjectVolumes, "PersistentVolumeClaim "+s.Claim+" is not backed up", s.Omitted,
		"if it needs no backup by kelp: "+suggest.Command("kelp", "kubectl", "-n", namespace, "annotate", "pvc", claim, "backup.kelp.io/exclude=true"))
	isScheduled := isSetUp(e.Config) && !Off(e)
	isExpected := isScheduled || e.Config.Explicit().Volumes
	if !isExpected || !s.Includable {
		f.Level = issue.Note
		return []issue.Issue{f}
	}
	return []issue.Issue{ofClaim(f, s.Claim).Alerting(health.VolumeBackupFailed).Makes(issue.Degraded, "left out of backups")}
}
