//go:build e2e

package e2e

import (
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/node/images/imageref"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// talkativeShop has a site with a slow page, and a CronJob whose failed pod Kubernetes deletes.
const talkativeShop = `
apiVersion: apps/v1
kind: Deployment
metadata: {name: web, namespace: shop}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      terminationGracePeriodSeconds: 1
      containers:
      - name: web
        image: ` + imageref.BusyBox + `
        env: [{name: RELEASE, value: first}]
        command:
        - sh
        - -c
        - |
          echo "release $RELEASE"
          mkdir -p /www/cgi-bin
          printf '#!/bin/sh\nsleep 2\necho\necho late\n' >/www/cgi-bin/search
          chmod +x /www/cgi-bin/search
          exec httpd -f -h /www -p 8080
---
apiVersion: v1
kind: Service
metadata: {name: web, namespace: shop}
spec: {selector: {app: web}, ports: [{port: 8080}]}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: web, namespace: shop}
spec: {rules: [{host: shop.test, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 8080}}}}]}}]}
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: report, namespace: shop}
spec:
  schedule: "* * * * *"
  jobTemplate:
    spec:
      backoffLimit: 1
      template:
        spec:
          restartPolicy: OnFailure
          containers: [{name: c, image: ` + imageref.BusyBox + `, command: [sh, -c, "echo no paper in the $((1+1))nd tray; exit 1"]}]
`

func TestLogsOutliveTheirPods(t *testing.T) {
	scenario.NeedHosts(t, 2)
	scenario.CheckAdvice(t)
	s := scenario.OwnServer(t, scenario.SpecNamed("logs"), "gateway: {accessLog: false}\ndisable: [helm, metrics-server]\n")
	s.MustStartKelp(t)
	agent := scenario.OwnHost(t, scenario.SpecNamed("logs-agent"), "agent", scenario.ServerConfig(s, s.AgentToken(t)))
	agent.MustStartKelp(t)
	s.AwaitNode(t, agent.Name, scenario.Joined)
	s.RunBlock(t, "secure.md", "ci-user", scenario.Placeholders{"kelp.example.com", s.Address})
	const asCI = "kelp pod-logs --kubeconfig /root/ci.yaml "
	const releases = "deployment/web | cut -d' ' -f5 | xargs"

	s.MustKubectl(t, "cordon", s.Name)
	s.MustWriteFile(t, "/root/shop.yaml", talkativeShop)
	s.RunBlock(t, "secure.md", "ci-deploy", nil)
	s.MustKubectl(t, "uncordon", s.Name)
	s.MustKubectl(t, "cordon", agent.Name)
	s.MustKubectl(t, "-n", "shop", "set", "env", "deployment/web", "RELEASE=second")
	agent.AwaitOutputWithin(t, scenario.PodUp, "ls /var/log/pods | grep -c shop_web || true", "0")
	s.AwaitOutput(t, asCI+releases, "first second")
	s.CheckError(t, "may not read the logs", "pod-logs", "--kubeconfig=/root/ci.yaml", "-n", "kelp-gateway", "daemonset/gateway")

	s.AwaitOutputWithin(t, scenario.PodUp, "curl -s -H 'Host: shop.test' 'http://"+s.Address+"/cgi-bin/search/0123456789abcdef?q=private'", "late")
	s.AwaitOutput(t, "kelp pod-logs -n kelp-gateway daemonset/gateway | grep -q slow && echo logged", "logged")
	s.AwaitDiagnosis(t, 2*scenario.PodUp, "problem", "has failed", "kelp pod-logs").Follow(t, "kelp pod-logs")
	s.AwaitOutput(t, "kelp doctor | grep -o -m 1 '2nd tray'", "2nd tray")
	out := s.RunBlock(t, "troubleshoot.md", "old-logs", nil)
	expectIn(t, out, "release first", "no paper in the 2nd tray", `"site":"shop.test","path":"/cgi-bin/search/*","status":200`)
	bundle := s.MustShell(t, "kelp doctor --bundle /root/b.tar.gz >/dev/null || test $? = 3; tar -xzOf /root/b.tar.gz")
	if strings.Contains(out, "private") || strings.Contains(bundle, `"request":"slow"`) || strings.Contains(bundle, "2nd tray") {
		t.Errorf("the log has a query, or the bundle has a log:\n%s", out)
	}

	s.MustKubectl(t, "delete", "namespace", "shop")
	s.MustShell(t, "kelp kubectl create namespace shop; kelp kubectl -n shop create rolebinding ci --clusterrole=view --user=ci")
	s.AwaitOutput(t, asCI+"deployment/web 2>&1 | cut -d' ' -f1-4", "No node has lines")
	s.AwaitOutput(t, "kelp pod-logs -n shop "+releases, "first second")

	agent.MustStopKelp(t)
	s.CheckError(t, "logs of node "+agent.Name+" are missing", "pod-logs", "-n", "shop", "deployment/web")
	s.MustWriteFile(t, scenario.ConfigFile+".d/logs.yaml", "podLogs: {disable: true}\n")
	s.AwaitOutput(t, "test -e /var/log/kelp/pods || echo gone", "gone")
}
