package judge

import (
	"cmp"
	"context"
	"strings"

	"github.com/kelp-project/kelp/pkg/admin/finding"
	"github.com/kelp-project/kelp/pkg/admin/internal/objects"
	"github.com/kelp-project/kelp/pkg/admin/internal/suggest"
	"github.com/kelp-project/kelp/pkg/admin/verdict"
	"github.com/kelp-project/kelp/pkg/admin/verdict/evidence"
	"github.com/kelp-project/kelp/pkg/admin/verdict/nodes"
	"github.com/kelp-project/kelp/pkg/admin/verdict/sites"
	"github.com/kelp-project/kelp/pkg/admin/verdict/workloads"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/health"
)

// SurveyCluster checks the API, nodes, sites, workloads and upgrades from a server. It only reads.
func SurveyCluster(ctx context.Context, cfg config.Config) verdict.Survey {
	client, err := objects.Connect(cfg, true)
	if err != nil {
		return withoutAPI(cfg.Node.Name, err.Error())
	}
	limited, cancel := context.WithTimeout(ctx, evidence.APITimeout)
	defer cancel()
	api := evidence.CheckReadyz(limited, client)
	if api.Err != "" || len(api.Failed) > 0 {
		return withoutAPI(cfg.Node.Name, cmp.Or(api.Err, "failed checks: "+strings.Join(api.Failed, ", ")))
	}
	e, err := evidence.CollectApplications(ctx, cfg, evidence.APITimeout)
	if err != nil {
		return withoutAPI(cfg.Node.Name, err.Error())
	}
	return Survey(e)
}

func withoutAPI(server, cause string) verdict.Survey {
	f := finding.NewProblem(finding.SubjectAPI, "the API server is not ready", cause, suggest.On(server, "kelp doctor"))
	return verdict.Survey{Problems: finding.AsProblems(verdict.APIUnavailable, server, f), Checked: []health.Code{verdict.APIUnavailable}}
}

// Survey returns the problems of the cluster that need an alert.
func Survey(e evidence.Evidence) verdict.Survey {
	s := verdict.Survey{Checked: checkedCodes(e)}
	c := e.Cluster
	quiet := silencedIn(c)
	add := func(v verdict.Verdict) {
		if !quiet.has(v) {
			s.Problems = append(s.Problems, v.Alerts()...)
		}
	}
	for _, v := range nodes.Judge(e) {
		s.Nodes = append(s.Nodes, v.Name)
		add(v)
	}
	for _, site := range sites.Judge(e) {
		add(site.Verdict())
	}
	for _, v := range workloads.Judge(e) {
		if !v.Silenced {
			add(v.Verdict)
		}
	}
	for _, r := range c.Routes {
		if r.IsGateway() {
			s.Problems = append(s.Problems, finding.AsProblems(verdict.SiteDown, sites.ID(routing.Report(r)), sites.CheckRoute(r))...)
		}
	}
	for _, secret := range c.TLSSecrets {
		s.Problems = append(s.Problems, finding.AsProblems(verdict.SiteCertificate, secret.Source, sites.CheckExpiry(secret, e.Now)...)...)
	}
	for i, cert := range c.Certificates {
		one := evidence.Evidence{Cluster: objects.Cluster{Certificates: c.Certificates[i : i+1]}}
		s.Problems = append(s.Problems, finding.AsProblems(verdict.SiteCertificate, cert.Host, sites.CheckWebsites(one)...)...)
	}
	for _, u := range c.Upgrades {
		s.Problems = append(s.Problems, finding.AsProblems(verdict.UpgradeFailed, u.Name, nodes.CheckUpgradeRequest(u, c.Upgrades)...)...)
	}
	if unchecked := evidence.CheckUnchecked(e); len(unchecked) > 0 {
		s.Problems = append(s.Problems, health.Problem{
			Code: verdict.CheckFailed, Object: finding.SubjectCluster, Severity: health.Warning, Cause: unchecked[0].Text, Remedy: suggest.On(e.Config.Node.Name, "kelp doctor"),
		})
	}
	return s
}

// checkedCodes returns the codes for which the evidence is complete.
func checkedCodes(e evidence.Evidence) []health.Code {
	codes := []health.Code{verdict.APIUnavailable, verdict.CheckFailed}
	if !e.Lacks("nodes") {
		codes = append(codes, verdict.NodeLost, verdict.NodePressure)
	}
	if !e.Lacks(sites.Needs...) && e.Traffic.Silent == 0 {
		codes = append(codes, verdict.SiteDown)
	}
	if !e.Lacks("certificates", "routes") { // TLS Secrets are read with the routes
		codes = append(codes, verdict.SiteCertificate)
	}
	if !e.Lacks(workloads.Needs...) && !e.Lacks("nodes", "events", "namespaces") {
		codes = append(codes, verdict.WorkloadDown, verdict.RolloutStuck, verdict.JobFailed, verdict.CronJobFailing)
	}
	if !e.Lacks("upgrades") {
		codes = append(codes, verdict.UpgradeFailed)
	}
	return codes
}

// silenced has the namespaces and the sites whose owners want no alerts, by name and by ID.
type silenced map[string]bool

func silencedIn(c objects.Cluster) silenced {
	quiet := silenced{}
	for i := range c.Namespaces {
		quiet[c.Namespaces[i].Name] = objects.Silenced(&c.Namespaces[i])
	}
	for i := range c.Ingresses {
		in := &c.Ingresses[i]
		quiet[sites.ID(routing.Report{Kind: "Ingress", Namespace: in.Namespace, Name: in.Name})] = objects.Silenced(in)
	}
	for _, r := range c.SilencedRoutes {
		quiet[sites.ID(r)] = true
	}
	return quiet
}

func (s silenced) has(v verdict.Verdict) bool {
	isNode := v.Namespace == ""
	annotated := s[v.Namespace] || s[v.ID()]
	return annotated && !isNode
}
