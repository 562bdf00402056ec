package nodes

import (
	"time"

	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/pki"
	"github.com/kelp-project/kelp/pkg/process/bootguard"
	"github.com/kelp-project/kelp/pkg/process/localapi"
	"github.com/kelp-project/kelp/pkg/supervisor"
)

// MachineSurvey returns a function that checks the host, the certificates and the last upgrade of this
// machine, in the running process.
func MachineSurvey(current func() config.Config, snapshot func() supervisor.Snapshot, certificates func() []pki.Status) func() []health.Problem {
	p := current().Paths()
	host := &observe.HostChecks{Inspect: func() []issue.Issue { return observe.InspectOwnHost(current()) }}
	return observe.WithTimeLimit(func() []health.Problem {
		status := &localapi.Status{Snapshot: snapshot(), Upgrade: bootguard.Store{Dir: p.Upgrade}.State()}
		e := observe.Evidence{Now: time.Now(), Status: status, Certificates: certificates()}
		if e.Now.Sub(status.Started) > observe.SettleTime/2 { // the start has just checked the host
			e.Host = host.Last(e.Now)
		}
		return append(SurveyProcess(e), e.HostProblems()...)
	})
}

// SurveyProcess returns the problems of this machine's certificates and of its last upgrade.
func SurveyProcess(e observe.Evidence) (found []health.Problem) {
	for _, c := range e.Certificates {
		one := e
		one.Certificates = []pki.Status{c}
		for _, f := range CheckCertificates(one) {
			if f.NeedsAttention() {
				found = append(found, f.On(issue.Cluster, objects.Name{Name: c.Name}).Alerting(issue.CertificateExpiring).Problem())
			}
		}
	}
	upgrade := e.Status.Upgrade
	last := upgrade.Last
	// An Upgrade of the cluster reports the failures on its nodes itself.
	rolledBack := last != nil && !last.Succeeded && last.RequestedBy == "" && e.Now.Sub(last.Ended) < rollbackAge
	stuck := upgrade.Pending != nil && upgrade.Pending.Irreversible != ""
	if rolledBack || stuck {
		cause := printable.Line("the upgrade " + upgrade.Line(e.Now))
		found = append(found, health.Problem{Code: issue.UpgradeFailed, Object: issue.SubjectKelp, Severity: health.Warning, Cause: cause, Remedy: "kelp status"})
	}
	return found
}

// rollbackAge is how long a failed upgrade of a machine is reported. Its record stays for ever.
const rollbackAge = 24 * time.Hour
