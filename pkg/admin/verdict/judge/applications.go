package judge

import (
	"context"
	"errors"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kelp-project/kelp/pkg/admin/finding"
	"github.com/kelp-project/kelp/pkg/admin/verdict"
	"github.com/kelp-project/kelp/pkg/admin/verdict/addons"
	"github.com/kelp-project/kelp/pkg/admin/verdict/evidence"
	"github.com/kelp-project/kelp/pkg/admin/verdict/sites"
	"github.com/kelp-project/kelp/pkg/admin/verdict/workloads"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/internal/hint"
)

// summaryTimeout limits the requests for objects, so that kelp status stays quick.
const summaryTimeout = 4 * time.Second

// SummarizeApplications checks the objects of users from a server.
func SummarizeApplications(ctx context.Context, cfg config.Config) verdict.Applications {
	e, err := evidence.CollectApplications(ctx, cfg, summaryTimeout)
	if err != nil {
		return verdict.Applications{Unknown: err.Error()}
	}
	return Summarize(e)
}

// Sites lists the sites from a server. The notes say what the list lacks.
func Sites(ctx context.Context, cfg config.Config) (list []sites.Site, notes []string, err error) {
	e, err := evidence.CollectApplications(ctx, cfg, evidence.APITimeout)
	if err != nil {
		return nil, nil, err
	}
	if cause := e.Cluster.Errs["routes"]; cause != "" {
		return nil, nil, hint.Wrap(errors.New("list sites: "+cause), "kelp status shows whether kelp runs")
	}
	for _, f := range evidence.CheckUnchecked(e) {
		notes = append(notes, f.Text)
	}
	return sites.Judge(e), notes, nil
}

// Summarize counts the verdicts about sites, workloads and claims.
func Summarize(e evidence.Evidence) verdict.Applications {
	if failed := evidence.CheckRequests(e); len(failed) > 0 {
		return verdict.Applications{Unknown: failed[0].Text}
	}
	a := verdict.Applications{Workloads: tallyWorkloads(e)}
	for _, s := range sites.Judge(e) {
		a.Sites.Add(s.Verdict())
	}
	for _, v := range workloads.JudgeClaims(e) {
		a.Claims.Add(v)
	}
	for _, f := range finding.Explain(finding.Nest(CheckApplications(e))) {
		if f.Level == finding.Problem || f.Level == finding.Warning {
			a.Problems++
		}
	}
	return a
}

// tallyWorkloads counts the workloads of users, and those of kelp's namespaces that fail.
func tallyWorkloads(e evidence.Evidence) (t verdict.Tally) {
	for _, v := range workloads.Judge(e) {
		ofUser := v.Namespace != metav1.NamespaceSystem && v.Namespace != routing.Namespace
		if ofUser || len(v.Findings) > 0 {
			t.Add(v.Verdict)
		}
	}
	return t
}

// CheckApplications returns the findings about all that users run.
func CheckApplications(e evidence.Evidence) []finding.Finding {
	return slices.Concat(
		workloads.CheckDNSPolicies(e), workloads.CheckPods(e), sites.CheckServed(e), sites.Check(e), sites.CheckWebsites(e), sites.CheckTLSSecrets(e),
		workloads.CheckDeletions(e), addons.CheckManifests(e), addons.CheckCharts(e), addons.CheckAnnotations(e),
	)
}

// VisibleWorkloads counts the workloads, or returns nil if a kind of them could not be listed.
func VisibleWorkloads(v evidence.Visible) *verdict.Tally {
	if v.Lacks(workloads.Needs...) {
		return nil
	}
	return new(tallyWorkloads(v.Evidence))
}
