package doctor

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/admin/finding"
	"github.com/kelp-project/kelp/pkg/admin/verdict/backups"
	"github.com/kelp-project/kelp/pkg/admin/verdict/evidence"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/supervisor"
	"github.com/kelp-project/kelp/pkg/volumes/volumelist"
)

// subjectAlerts is the subject of the note about missing alerts.
const subjectAlerts = "alerts"

// checkUnattended says what a cluster with data lacks for the day on which its machine fails. These are only
// notes, because its owner may use other tools for both.
func checkUnattended(e evidence.Evidence) (list []finding.Finding) {
	hasData := slices.ContainsFunc(e.Cluster.Claims, func(c corev1.PersistentVolumeClaim) bool { return c.Status.Phase == corev1.ClaimBound })
	if !e.Server || !hasData {
		return nil
	}
	if e.Component(names.Alerts).Note == supervisor.DisabledNote {
		list = append(list, finding.Finding{
			Level: finding.Note, Subject: subjectAlerts, Text: "the cluster has data in volumes, but no alerts: nobody is told of a failure",
			Next: []string{"set alerts.webhook and alerts.heartbeat in the configuration file"},
		})
	}
	if cause := whyNoBackupOutside(e); cause != "" {
		list = append(list, finding.Finding{
			Level: finding.Note, Subject: finding.SubjectSnapshots, Text: "the cluster has data in volumes, but kelp knows of no backup outside its machines",
			Cause: cause, Next: []string{"to back up to a bucket: kelp snapshot setup"},
		})
	}
	return list
}

// whyNoBackupOutside returns "" if volumes go to a bucket, or if there are none that kelp should back up.
func whyNoBackupOutside(e evidence.Evidence) string {
	own, _ := e.Machines.Named(e.Config.Node.Name)
	scheduled := e.Config.Snapshots.Volumes && !backups.Off(e)
	switch {
	case !slices.ContainsFunc(e.Volumes.List, func(s volumelist.Status) bool { return !s.Excluded && s.Omitted == "" }):
		return ""
	case !scheduled && !slices.ContainsFunc(e.Volumes.List, func(s volumelist.Status) bool { return s.Last != nil }):
		return "no volume has a backup, and none is scheduled"
	case e.Config.S3.Enabled():
		return ""
	case own.Report.BackupRisk != "":
		return "there is no bucket"
	}
	return "there is no bucket; they are safe only if " + e.Config.SnapshotDir() + " is on another machine, or is copied to one"
}
