package doctor

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/admin/internal/objects"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// The codes of findings that no component reports. docs/reference/alerts.md describes them.
const (
	APIUnavailable      health.Code = "api-unavailable"
	CertificateExpiring health.Code = "certificate-expiring"
	CheckFailed         health.Code = "check-failed"
	CronJobFailing      health.Code = "cronjob-failing"
	DiskLow             health.Code = "disk-low"
	JobFailed           health.Code = "job-failed"
	NodeLost            health.Code = "node-lost"
	NodePressure        health.Code = "node-pressure"
	RolloutStuck        health.Code = "rollout-stuck"
	SiteCertificate     health.Code = "site-certificate"
	SiteDown            health.Code = "site-down"
	UpgradeFailed       health.Code = "upgrade-failed"
	WorkloadDown        health.Code = "workload-down"
)

// Survey has the verdicts about the cluster that need an alert.
type Survey struct {
	Problems []health.Problem
	// Checked are the codes that could be checked in full. A problem with another code may still exist.
	Checked []health.Code
	Nodes   []string // their names, if NodeLost was checked
}

// Covers reports whether the survey has all problems with a code.
func (s Survey) Covers(code health.Code) bool { return slices.Contains(s.Checked, code) }

// Has reports whether the survey has a problem with a code.
func (s Survey) Has(code health.Code) bool {
	return slices.ContainsFunc(s.Problems, func(p health.Problem) bool { return p.Code == code })
}

// SurveyCluster checks the API, nodes, sites, workloads and upgrades from a server. It only reads.
func SurveyCluster(ctx context.Context, cfg config.Config) Survey {
	client, err := objects.Connect(cfg, true)
	if err != nil {
		return withoutAPI(cfg.Node.Name, err.Error())
	}
	limited, cancel := context.WithTimeout(ctx, apiTimeout)
	defer cancel()
	api := checkReadyz(limited, client)
	if api.Err != "" || len(api.Failed) > 0 {
		return withoutAPI(cfg.Node.Name, cmp.Or(api.Err, "failed checks: "+strings.Join(api.Failed, ", ")))
	}
	e, err := collectApplications(ctx, cfg, apiTimeout)
	if err != nil {
		return withoutAPI(cfg.Node.Name, err.Error())
	}
	return survey(e)
}

func withoutAPI(server, cause string) Survey {
	f := problem(subjectAPI, "the API server is not ready", cause, on(server, "kelp doctor"))
	return Survey{Problems: asProblems(APIUnavailable, server, f), Checked: []health.Code{APIUnavailable}}
}

func survey(e Evidence) Survey {
	s := Survey{Checked: checkedCodes(e)}
	c := e.Cluster
	quiet := silencedIn(c)
	add := func(v verdict) {
		if v.alert.Code != "" && !quiet.has(v) {
			s.Problems = append(s.Problems, v.alert)
		}
	}
	for _, v := range judgeNodes(e) {
		s.Nodes = append(s.Nodes, v.name)
		add(v)
	}
	for _, site := range judgeSites(e) {
		add(site.verdict())
	}
	for _, v := range judgeWorkloads(e) {
		if !v.silenced {
			add(v.verdict)
		}
	}
	for _, r := range c.Routes {
		if r.IsGateway() {
			s.Problems = append(s.Problems, asProblems(SiteDown, siteID(routing.Report(r)), checkRoute(r))...)
		}
	}
	for _, secret := range c.TLSSecrets {
		s.Problems = append(s.Problems, asProblems(SiteCertificate, secret.Source, checkExpiry(secret, e.Now)...)...)
	}
	for i, cert := range c.Certificates {
		one := Evidence{Cluster: objects.Cluster{Certificates: c.Certificates[i : i+1]}}
		s.Problems = append(s.Problems, asProblems(SiteCertificate, cert.Host, checkWebsites(one)...)...)
	}
	for _, u := range c.Upgrades {
		s.Problems = append(s.Problems, asProblems(UpgradeFailed, u.Name, checkUpgradeRequest(u, c.Upgrades)...)...)
	}
	if unchecked := checkUnchecked(e); len(unchecked) > 0 {
		s.Problems = append(s.Problems, health.Problem{
			Code: CheckFailed, Object: subjectCluster, Severity: health.Warning, Cause: unchecked[0].Text, Remedy: on(e.Config.Node.Name, "kelp doctor"),
		})
	}
	return s
}

// checkedCodes returns the codes for which the evidence is complete.
func checkedCodes(e Evidence) []health.Code {
	codes := []health.Code{APIUnavailable, CheckFailed}
	if !e.lacks("nodes") {
		codes = append(codes, NodeLost, NodePressure)
	}
	if !e.lacks(sitesNeed...) && e.Traffic.Silent == 0 {
		codes = append(codes, SiteDown)
	}
	if !e.lacks("certificates", "routes") { // TLS Secrets are read with the routes
		codes = append(codes, SiteCertificate)
	}
	if !e.lacks(workloadsNeed...) && !e.lacks("nodes", "events", "namespaces") {
		codes = append(codes, WorkloadDown, RolloutStuck, JobFailed, CronJobFailing)
	}
	if !e.lacks("upgrades") {
		codes = append(codes, UpgradeFailed)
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
		quiet[siteID(routing.Report{Kind: "Ingress", Namespace: in.Namespace, Name: in.Name})] = objects.Silenced(in)
	}
	for _, r := range c.SilencedRoutes {
		quiet[siteID(r)] = true
	}
	return quiet
}

func (s silenced) has(v verdict) bool {
	isNode := v.namespace == ""
	annotated := s[v.namespace] || s[v.id()]
	return annotated && !isNode
}

// asProblems returns the warnings and problems among the findings about an object as one problem, if
// there are any.
func asProblems(code health.Code, object string, findings ...Finding) []health.Problem {
	bad := slices.DeleteFunc(slices.Clone(findings), func(f Finding) bool { return f.Level != Warning && f.Level != Problem })
	if len(bad) == 0 {
		return nil
	}
	return []health.Problem{asProblem(code, object, bad)}
}

// asProblem returns findings as one problem, whose cause has a line for each.
func asProblem(code health.Code, object string, findings []Finding) health.Problem {
	p := health.Problem{Code: code, Object: object, Severity: health.Warning, Remedy: strings.Join(findings[0].Next, "; ")}
	var lines []string
	for _, f := range findings {
		lines = append(lines, printable.Line(strings.TrimSuffix(f.Text+": "+f.Cause, ": ")))
		if f.Level == Problem {
			p.Severity = health.Error
		}
	}
	p.Cause = strings.Join(lines, "\n")
	return p
}
