//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

const (
	alertSecret = "hush-4f9a1c" // is in all URLs
	alertLimit  = 5 * time.Minute
)

// The site has no pods, and the upgrade no binary.
const alertFaults = `
apiVersion: v1
kind: Service
metadata: {name: shop, namespace: default}
spec: {selector: {app: shop}, ports: [{port: 80}]}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: shop, namespace: default}
spec:
  tls: [{hosts: [shop.example.com]}]
  rules: [{host: shop.example.com, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: shop, port: {number: 80}}}}]}}]
---
apiVersion: kelp.io/v1
kind: Upgrade
metadata: {name: broken}
spec: {version: v1.37.99+kelp1, url: "%s/kelp", sha256: "%064d", timeout: 1m}
`

// alertInbox records heartbeats, plain text and the notifications of Alertmanager as lines.
type alertInbox struct {
	mu   sync.Mutex
	text string
}

func (b *alertInbox) ServeHTTP(_ http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	var notification struct {
		Status       string
		CommonLabels map[string]string
	}
	if r.Method == http.MethodGet {
		body = []byte("heartbeat from " + r.RemoteAddr)
	} else if json.Unmarshal(body, &notification) == nil {
		l := notification.CommonLabels
		body = fmt.Append(nil, notification.Status, " ", l["alertname"], " ", l["object"], " ", l["node"])
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.text += time.Now().Format("15:04:05 ") + string(body) + "\n"
}

func (b *alertInbox) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.text
}

// has returns an error unless all of the texts have arrived.
func (b *alertInbox) has(all ...string) error {
	for _, want := range all {
		if !strings.Contains(b.String(), want) {
			return fmt.Errorf("%q is missing", want)
		}
	}
	return nil
}

func (b *alertInbox) await(t *testing.T, all ...string) {
	t.Helper()
	hosts.Eventually(t, alertLimit, "the receiver has its messages", func(context.Context) error { return b.has(all...) })
}

func newAlertInbox(t *testing.T) (*alertInbox, string) {
	b := new(alertInbox)
	t.Cleanup(func() { t.Logf("received:\n%s", b) })
	return b, scenario.ServeInLab(t, b)
}

// unpackProgram copies a program of a Debian package to a host, without its service.
func unpackProgram(t *testing.T, s *scenario.Server, pkg, files string) {
	t.Helper()
	dir := "/var/lib/kubelet/" + pkg
	if err := s.CopyIn(t.Context(), scenario.DownloadPackage(t, pkg), dir); err != nil {
		t.Fatal(err)
	}
	s.MustShell(t, fmt.Sprintf("dpkg-deb --fsys-tarfile %s/%s_*.deb | tar -xC / %s", dir, pkg, files))
}

// Each kind of problem passes Debian's Alertmanager, and fires a documented rule of Prometheus.
func TestAlerts(t *testing.T) {
	scenario.NeedHosts(t, 2)
	inbox, url := newAlertInbox(t)
	missing := scenario.ServeInLab(t, http.NotFoundHandler())
	s := scenario.OwnServer(t, scenario.SpecNamed("alerts-1"), fmt.Sprintf(`disable: [helm, metrics-server]
gateway: {acme: {email: admin@example.com, server: "%s"}}
snapshots: {dir: /backups, schedule: "* * * * *", jitter: 1s}
alerts: {webhook: "http://127.0.0.1:9093/api/v2/alerts?%s", heartbeat: "%s/%[2]s"}
`, strings.Replace(missing, "http:", "https:", 1), alertSecret, url))
	s.MustShell(t, fmt.Sprintf("mkdir /backups; mount -t tmpfs tmpfs /backups; echo %s shop.example.com >>/etc/hosts", s.Address))
	unpackProgram(t, s, "prometheus-alertmanager", "./usr/bin/prometheus-alertmanager ./usr/share/prometheus")
	s.MustWriteFile(t, "/root/am.yml", `route: {receiver: test, group_by: ["..."], group_wait: 1s, group_interval: 1s}
receivers: [{name: test, webhook_configs: [{url: "`+url+`"}]}]`)
	s.MustStartKelp(t)
	s.CheckError(t, "connection refused", "alert", "test")
	s.MustShell(t, "systemd-run prometheus-alertmanager --config.file=/root/am.yml --storage.path=/root/am --web.listen-address=127.0.0.1:9093 --cluster.listen-address=")
	agent := scenario.OwnHost(t, scenario.SpecNamed("alerts-2"), "agent", scenario.AgentConfig(s, s.AgentToken(t)))
	const storage = scenario.DataDir + "/storage"
	agent.MustShell(t, "mkdir -p "+storage+"; mount -t tmpfs -o size=10m tmpfs "+storage+"; fallocate -l 9500k "+storage+"/filler")
	agent.MustStartKelp(t)
	s.AwaitOutput(t, "curl -s http://127.0.0.1:9093/-/ready", "OK")
	s.RunBlock(t, "troubleshoot.md", "alert-test", nil)

	s.Apply(t, fmt.Sprintf(alertFaults, missing, 0))
	s.AwaitOutput(t, "mount -o remount,ro /backups && echo done", "done")
	inbox.await(t, "heartbeat", "firing test", "firing disk-low "+storage+" alerts-2", "firing site-down Ingress/default/shop",
		"firing site-certificate shop.example.com", "firing upgrade-failed broken", "firing snapshot-failed")
	checkAlertRules(t, s, agent, "disk-low", "site-down", "site-certificate", "upgrade-failed", "snapshot-failed")

	agent.MustShell(t, "rm "+storage+"/filler; journalctl >/root/journal")
	s.MustKubectl(t, "delete", "ingress/shop", "upgrade/broken")
	s.MustShell(t, `mkdir /root/out; cd /root/out; kelp doctor --bundle b.tgz >doctor || test $? = 3; tar -xf b.tgz
journalctl >journal; kelp config show >config; kelp kubectl get events -A -o yaml >events; kelp status -o json >status || test $? = 3`)
	s.CheckNoFileContains(t, alertSecret, "/root/out", scenario.DataDir+"/server/db/sqlite", "/backups")
	agent.CheckNoFileContains(t, alertSecret, "/etc/kelp", "/root/journal", scenario.DataDir+"/agent/*.*")
	inbox.await(t, "resolved disk-low "+storage, "resolved site-down Ingress/default/shop", "resolved upgrade-failed broken")

	agent.MustStopKelp(t)
	inbox.await(t, "firing node-lost alerts-2")
}

// checkAlertRules gives the current metrics of two machines to the documented rules.
func checkAlertRules(t *testing.T, s, agent *scenario.Server, codes ...string) {
	t.Helper()
	unpackProgram(t, s, "prometheus", "./usr/bin/promtool")
	test := "rule_files: [alerts.yml]\ntests:\n- interval: 1m\n  input_series:\n"
	for _, on := range []*scenario.Server{s, agent} {
		metrics := s.MustKubectl(t, "get", "--raw", "/v1-kelp/nodes/"+on.Name+"/metrics")
		for _, m := range regexp.MustCompile(`(?m)^(kelp_.*)\} 1$`).FindAllStringSubmatch(metrics, -1) {
			test += fmt.Sprintf("  - {series: '%s,instance=%q}', values: 1+0x10}\n", m[1], on.Name)
		}
	}
	test += "  promql_expr_test:\n"
	for _, code := range codes {
		test += fmt.Sprintf("  - {expr: 'group(ALERTS{alertstate=\"firing\",code=%q})', eval_time: 5m, exp_samples: [{labels: '{}', value: 1}]}\n", code)
	}
	s.MustWriteFile(t, "/root/alerts.yml", scenario.Block(t, "reference/metrics.md", "alerts"))
	s.MustWriteFile(t, "/root/test.yml", test)
	s.MustShell(t, "promtool test rules /root/test.yml")
}
