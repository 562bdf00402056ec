package server

import (
	"github.com/kelp-project/kelp/pkg/admin/alerts"
	"github.com/kelp-project/kelp/pkg/admin/metrics"
	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/cluster/settings"
	"github.com/kelp-project/kelp/pkg/internal/toggle"
	"github.com/kelp-project/kelp/pkg/supervisor"
)

// alerting are the parts of a server that send alerts.
type alerting struct {
	sender  *alerts.Sender
	secrets *settings.Secrets
}

func newAlerting(s *subsystems, sources metrics.Sources) alerting {
	sender := &alerts.Sender{
		Config: s.config, Documents: s.documents, Tunnels: s.tunnels, Drill: s.drill != nil, Enabled: toggle.New(false),
		Machine: alerts.Machine{Snapshot: s.snapshot, Starts: s.starts, Findings: sources.Findings, Leads: sources.Leads, Backups: s.writingConfig},
	}
	return alerting{sender, settings.NewSecrets(s.config, s.documents, sender.Configure)}
}

// addTo adds the components of alerts to those of the leader. They run on each server, and the sender
// does not wait for the datastore, whose failure it must report.
func (a alerting) addTo(list []supervisor.Component) []supervisor.Component {
	for _, c := range list {
		if c.LeaderOnly {
			a.sender.LeaderComponents = append(a.sender.LeaderComponents, c.Name)
		}
	}
	return append(list,
		supervisor.Component{Name: names.SecretSettings, After: []string{names.APIServer}, Run: a.secrets.Run},
		supervisor.Component{Name: names.Alerts, After: []string{names.Certificates}, Run: a.sender.Run, Message: a.sender.Message, Enabled: a.sender.Enabled})
}
