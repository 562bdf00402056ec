package backups

import (
	"slices"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/supervisor"
)

// subjectAlerts is the subject of the note about missing alerts.
const subjectAlerts = "alerts"

// CheckUnattended says what a cluster with data lacks for the day on which its machine fails. These are only
// notes, because its owner may use other tools for both.
func CheckUnattended(e observe.Evidence) (list []issue.Issue) {
	hasData := slices.ContainsFunc(e.Cluster.Claims, func(c corev1.PersistentVolumeClaim) bool { return c.Status.Phase == corev1.ClaimBound })
	if !e.Server {
		return nil
	}
	if hasData && e.Component(names.Alerts).Note == supervisor.DisabledNote {
		list = append(list, issue.Issue{
			Level: issue.Note, Subject: subjectAlerts, Text: "the cluster has data in volumes, but no alerts: nobody is told of a failure",
			Next: []string{"set alerts.webhook and alerts.heartbeat in the configuration file"},
		})
	}
	cause := FindUnprotected(e).String()
	if cause == "" {
		return list
	}
	f := issue.Issue{Level: issue.Note, Subject: issue.SubjectSnapshots, Text: "the cluster has unprotected data", Cause: cause}
	if !e.Datastore.External() { // the setup refuses that one
		f.Next = []string{"to back up to a bucket or another machine, and get a recovery sheet: kelp snapshot setup"}
	}
	return append(list, f)
}
