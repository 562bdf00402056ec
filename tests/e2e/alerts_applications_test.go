//go:build e2e

package e2e

import (
	"context"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// logSecret is only in the logs of the containers: their commands compute it.
const logSecret = "password-42"

// brokenApplications has a site that answers 500 until it has the file /tmp/well, a database that
// crashes, a Job that fails, and a silenced Deployment that crashes.
const brokenApplications = `
apiVersion: v1
kind: Pod
metadata: {name: blog, labels: {app: blog}}
spec:
  containers:
  - name: web
    image: ` + scenario.WebImage + `
    imagePullPolicy: Never
    command:
    - sh
    - -ec
    - |
      mkdir -p /tmp/cgi-bin
      printf '#!/bin/sh\ntest -e /tmp/well || printf "Status: 500 Error\\r\\n"\nprintf "Content-Type: text/plain\\r\\n\\r\\n"\n' >/tmp/cgi-bin/index.cgi
      chmod +x /tmp/cgi-bin/index.cgi
      echo "the database rejects password-$((6*7))"
      exec httpd -f -p 8080 -h /tmp
---
apiVersion: v1
kind: Service
metadata: {name: blog}
spec: {selector: {app: blog}, ports: [{port: 80, targetPort: 8080}]}
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: blog}
spec: {rules: [{host: blog.test, http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: blog, port: {number: 80}}}}]}}]}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec: {containers: [{name: c, image: "` + scenario.WebImage + `", imagePullPolicy: Never, command: [sh, -c, 'echo "FATAL: password-$((6*7))"; exit 1']}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: quiet, annotations: {kelp.io/alerts: "false"}}
spec:
  selector: {matchLabels: {app: quiet}}
  template:
    metadata: {labels: {app: quiet}}
    spec: {containers: [{name: c, image: "` + scenario.WebImage + `", imagePullPolicy: Never, command: ["false"]}]}
---
apiVersion: batch/v1
kind: Job
metadata: {name: dump}
spec:
  backoffLimit: 0
  template:
    spec: {restartPolicy: Never, containers: [{name: c, image: "` + scenario.WebImage + `", imagePullPolicy: Never, command: [sh, -c, 'echo "no space for the dump"; exit 1']}]}
`

// The webhook hears of broken applications, and only those who may read their logs see those.
func TestOwnerHearsOfBrokenApplications(t *testing.T) {
	scenario.NeedHosts(t, 1)
	inbox, url := newAlertInbox(t)
	s := scenario.OwnServer(t, scenario.SpecNamed("hears"), scenario.WithGateway+"disable: [helm, metrics-server]\nalerts: {webhook: '"+url+"'}\n")
	s.MustStartKelp(t)
	s.AwaitOutputWithin(t, scenario.PodUp, "kelp status | tail -n 1", "all is well")
	expectIn(t, s.MustShell(t, "kelp status"), "set up", "; next ", "MEMORY", "% of ")

	s.Apply(t, brokenApplications)
	visit := "curl -s -o /dev/null -w '%{http_code}' -H 'Host: blog.test' http://" + s.Address + "/"
	awaitWithVisitors := func(messages ...string) {
		t.Helper()
		hosts.Eventually(t, alertLimit, "the receiver has its messages", func(ctx context.Context) error {
			_, _ = s.Shell(ctx, visit) // it fails until the gateway runs
			return inbox.has(messages...)
		})
	}
	awaitWithVisitors("ERROR site-down Ingress/default/blog", "status 500", "WARNING workload-down StatefulSet/default/db", "WARNING job-failed Job/default/dump")
	expectIn(t, s.MustShell(t, "kelp ingress list; kelp status"), "failing", "needs attention: 1 site failing, 3 workloads failing")
	expectIn(t, s.MustShell(t, "kelp doctor --bundle /root/b.tgz || test $? = 3"), "| FATAL: "+logSecret, "| the database rejects "+logSecret, "| no space for the dump")
	s.MustShell(t, "mkdir /root/out; tar -C /root/out -xf /root/b.tgz")
	s.CheckNoFileContains(t, logSecret, "/root/out")
	checkLogsNeedPermission(t, s)

	s.MustKubectl(t, "exec", "blog", "--", "touch", "/tmp/well")
	s.MustKubectl(t, "scale", "statefulset/db", "--replicas=0")
	awaitWithVisitors("RESOLVED site-down", "RESOLVED workload-down")
	for _, text := range []string{logSecret, "default/quiet"} {
		if strings.Contains(inbox.String(), text) {
			t.Errorf("the receiver got %q", text)
		}
	}
}

func checkLogsNeedPermission(t *testing.T, s *scenario.Server) {
	s.MustShell(t, `kelp kubectl create clusterrole doctor --verb=post --non-resource-url=/v1-kelp/commands/doctor
kelp kubectl create clusterrolebinding doctor --clusterrole=doctor --user=alice
kelp kubeconfig --user alice >/root/alice`)
	const doctor = "kelp doctor --kubeconfig /root/alice 2>&1 || test $? = 3"
	out := s.MustShell(t, doctor)
	expectIn(t, out, "output of server", "default/db-0")
	if strings.Contains(out, logSecret) {
		t.Errorf("a user who may not read logs sees:\n%s", out)
	}
	s.MustKubectl(t, "create", "rolebinding", "alice", "--clusterrole=view", "--user=alice")
	s.AwaitOutput(t, "("+doctor+") | grep -c 'FATAL: "+logSecret+"'", "1")
}
