//go:build e2e

package e2e

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/history/period"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// Without any setting, a server records a site. The record outlasts a stop of kelp, and a damaged one
// stops nothing.
func TestHistory(t *testing.T) {
	scenario.NeedHosts(t, 1)
	const dir = scenario.DataDir + "/server/history"
	const requests = "for i in $(seq 20); do curl -sS -o /dev/null -H 'Host: shop.example.com' http://%s/?private-path; done"
	began := time.Now()
	s := scenario.OwnServer(t, scenario.SpecNamed("history"), scenario.WithGateway+scenario.SiteLabel)
	s.MustStartKelp(t)
	s.Apply(t, scenario.SiteWithVolume)
	s.MustKubectl(t, "create", "ingress", "shop", "--rule=shop.example.com/*=site:8090")
	s.WriteSite(t, "hello")
	s.MustKubectl(t, "exec", "deployment/site", "--", "dd", "if=/dev/zero", "of=/data/large", "bs=1M", "count=80")
	s.AwaitGateway(t)
	s.AwaitOutput(t, "curl -sS -H 'Host: shop.example.com' http://"+s.Address, "hello")
	s.SaveSnapshot(t, "remembered")
	visited := time.Now()
	v := s.AwaitHistory(t, "figures of each kind", func(v period.View) bool { return hasAllFigures(v) && v.Now.Time.Truncate(time.Minute).After(visited) })
	s.AwaitHistoryEvent(t, began, "saved remembered")
	s.AwaitDiagnoses(t, scenario.Ready, "note", []string{"no alerts"}, []string{"unprotected data"})

	s.MustKubectl(t, "set", "env", "deployment/site", "PASSWORD=private-value")
	s.MustKubectl(t, "rollout", "status", "deployment/site")
	s.MustStopKelp(t)
	s.MustShell(t, fmt.Sprintf(requests, s.Address))
	scenario.WaitUntilElapsed(t, time.Now().Truncate(time.Minute), time.Minute)
	s.MustStartKelp(t)
	want := v.Sites[0].Total.Requests + 20
	s.AwaitHistory(t, "the requests from while kelp was stopped", func(v period.View) bool { return len(v.Sites) == 1 && v.Sites[0].Total.Requests == want })
	s.AwaitHistoryEvent(t, began, "Deployment/default/site rollout of revision 2")
	s.CheckNoFileContains(t, "private-", dir)
	t.Log(s.MustShell(t, "kelp history; kelp history node history"))

	s.MustKubectl(t, "delete", "deployment/site", "--wait")
	s.MustKubectl(t, "delete", "pvc", "--all")
	s.AwaitHistoryEvent(t, began, "was deleted; the trash keeps its data")

	s.MustWriteFile(t, scenario.ConfigFile+".d/alerts.yaml", "alerts: {webhook: 'http://127.0.0.1:9'}\n")
	s.AwaitOutput(t, "kelp status | grep -o 'but without a [a-z]*' || true", "but without a heartbeat")

	const setting = scenario.ConfigFile + ".d/history.yaml"
	s.MustWriteFile(t, setting, "history: {disable: true}\n")
	s.AwaitHistory(t, "stopped, and kept its records", func(v period.View) bool { return v.Off && v.Now == nil && len(v.Sites) == 1 })
	s.MustShell(t, "head -c 50000 /dev/urandom >"+dir+"/history.db; rm "+setting)
	s.AwaitHistoryEvent(t, began, "set aside as "+dir+"/history.db.damaged")
}

func hasAllFigures(v period.View) bool {
	return v.Now != nil &&
		slices.ContainsFunc(v.Sites, func(s period.Site) bool { return s.Total.Median > 0 && s.Total.Availability != nil }) &&
		slices.ContainsFunc(v.Workloads, func(w period.Workload) bool { return w.Name == "Deployment/default/site" && w.MeanMemory > 0 }) &&
		slices.ContainsFunc(v.Nodes, func(n period.Node) bool { return n.MeanCPU > 0 && len(n.Disks) > 0 && len(n.Disks[0].Contents) > 0 }) &&
		slices.ContainsFunc(v.Claims, func(c period.Claim) bool { return c.SizeBytes >= 80<<20 })
}
