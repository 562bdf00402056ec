package doctor

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kelp-project/kelp/pkg/admin/internal/objects"
	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/nodefacts"
)

// The codes of findings that no component reports. docs/reference/alerts.md describes them.
const (
	APIUnavailable      health.Code = "api-unavailable"
	CertificateExpiring health.Code = "certificate-expiring"
	DiskLow             health.Code = "disk-low"
	NodeLost            health.Code = "node-lost"
	NodePressure        health.Code = "node-pressure"
	SiteCertificate     health.Code = "site-certificate"
	SiteDown            health.Code = "site-down"
	UpgradeFailed       health.Code = "upgrade-failed"
)

// Survey has the findings about the cluster that are cheap enough for alerts and metrics.
type Survey struct {
	// Problems has a key for each code that could be checked, also if nothing has that problem.
	Problems map[health.Code][]health.Problem
	Nodes    []string // their names, if NodeLost was checked
}

// SurveyCluster checks the API, nodes, sites and upgrades from a server. It only reads.
func SurveyCluster(ctx context.Context, cfg config.Config) Survey {
	ctx, cancel := context.WithTimeout(ctx, apiTimeout)
	defer cancel()
	client, err := objects.Connect(cfg, true)
	if err != nil {
		return withoutAPI(cfg.Node.Name, err.Error())
	}
	if api := checkReadyz(ctx, client); api.Err != "" || len(api.Failed) > 0 {
		return withoutAPI(cfg.Node.Name, cmp.Or(api.Err, "failed checks: "+strings.Join(api.Failed, ", ")))
	}
	return surveyObjects(client.ListForAlerts(ctx), time.Now())
}

func withoutAPI(server, cause string) Survey {
	f := problem(subjectAPI, "the API server is not ready", cause, on(server, "kelp doctor"))
	return Survey{Problems: map[health.Code][]health.Problem{APIUnavailable: asProblems(APIUnavailable, server, f)}}
}

// surveyObjects runs checks for one object at a time, because they group and limit their findings.
func surveyObjects(c objects.Cluster, now time.Time) Survey {
	s := Survey{Problems: map[health.Code][]health.Problem{APIUnavailable: nil}}
	add := func(code health.Code, object string, findings ...Finding) {
		s.Problems[code] = append(s.Problems[code], asProblems(code, object, findings...)...)
	}
	for _, n := range c.Nodes {
		s.Nodes = append(s.Nodes, n.Name)
		findings := slices.DeleteFunc(checkNode(Evidence{Now: now}, &n), func(f Finding) bool { return f.Level != Problem })
		add(nodeCode(&n), n.Name, findings...)
	}
	for _, r := range c.Routes {
		add(SiteDown, siteID(routing.Report(r)), checkRoute(r))
	}
	for _, secret := range c.TLSSecrets {
		add(SiteCertificate, secret.Source, checkExpiry(secret, now)...)
	}
	for i, cert := range c.Certificates {
		add(SiteCertificate, cert.Host, checkWebsites(Evidence{Cluster: objects.Cluster{Certificates: c.Certificates[i : i+1]}})...)
	}
	for _, u := range c.Upgrades {
		add(UpgradeFailed, u.Name, checkUpgradeRequest(u, c.Upgrades)...)
	}
	for code, resource := range map[health.Code]string{
		NodeLost: "nodes", NodePressure: "nodes", SiteDown: "routes", SiteCertificate: "certificates", UpgradeFailed: "upgrades",
	} {
		add(code, "")
		if c.Errs[resource] != "" {
			delete(s.Problems, code)
		}
	}
	if c.Errs["routes"] != "" { // TLS Secrets are read with them
		delete(s.Problems, SiteCertificate)
	}
	return s
}

func nodeCode(n *corev1.Node) health.Code {
	if nodefacts.Ready(n) {
		return NodePressure
	}
	return NodeLost
}

func checkUpgradeRequests(e Evidence) (list []Finding) {
	for _, u := range e.Cluster.Upgrades {
		list = append(list, checkUpgradeRequest(u, e.Cluster.Upgrades)...)
	}
	return list
}

// checkUpgradeRequest reports an upgrade, restart or reboot that failed, unless a newer one replaces it.
func checkUpgradeRequest(u apis.Upgrade, all []apis.Upgrade) []Finding {
	replaces := func(other apis.Upgrade) bool {
		return other.Spec.Action == u.Spec.Action && other.CreationTimestamp.After(u.CreationTimestamp.Time)
	}
	if u.Status.Phase != apis.Failed || slices.ContainsFunc(all, replaces) {
		return nil
	}
	text := fmt.Sprintf("the %s failed", cmp.Or(strings.ToLower(string(u.Spec.Action)), "upgrade to "+u.Spec.Version))
	return []Finding{warning(subjectCluster, text, u.Status.Message, deleting("try it again, or delete the request", command("kelp", "kubectl", "delete", "upgrade", u.Name)))}
}

// asProblems returns the first warning or problem among the findings about an object, if there is one.
func asProblems(code health.Code, object string, findings ...Finding) []health.Problem {
	for _, f := range findings {
		if severity, bad := map[Level]health.Severity{Warning: health.Warning, Problem: health.Error}[f.Level]; bad {
			cause := strings.TrimSuffix(f.Text+": "+f.Cause, ": ")
			return []health.Problem{{Code: code, Object: object, Severity: severity, Cause: cause, Remedy: strings.Join(f.Next, "; ")}}
		}
	}
	return nil
}
