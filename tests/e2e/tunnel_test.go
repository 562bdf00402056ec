//go:build e2e

package e2e

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/tests/internal/hosts"
	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// dropIncoming makes a host drop new TCP connections from the address %s, except those through
// VXLAN. The host itself can still connect.
const dropIncoming = "nft add table inet oneway; " +
	"nft 'add chain inet oneway in { type filter hook input priority -300; }'; " +
	"nft 'add rule inet oneway in ip saddr %s tcp flags & (syn | ack) == syn drop'"

// webhookPod is an admission webhook on one node. It uses the host network.
const webhookPod = `
apiVersion: v1
kind: Pod
metadata: {name: validator, namespace: %[2]s, labels: {app: validator}}
spec:
  nodeName: %[1]s
  hostNetwork: true
  terminationGracePeriodSeconds: 1
  containers:
  - {name: web, image: ` + scenario.WebImage + `, imagePullPolicy: Never, args: [admit, validator.%[2]s.svc], readinessProbe: {tcpSocket: {port: 8443}, periodSeconds: 1}}
---
apiVersion: v1
kind: Service
metadata: {name: validator, namespace: %[2]s}
spec:
  selector: {app: validator}
  ports: [{port: 443, targetPort: 8443}]
`

const webhookConfiguration = `
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: validator}
webhooks:
- name: validator.example.com
  admissionReviewVersions: [v1]
  sideEffects: None
  failurePolicy: Fail
  timeoutSeconds: 15
  clientConfig: {service: {name: validator, namespace: %[1]s}, caBundle: %[2]s}
  rules: [{apiGroups: [""], apiVersions: [v1], resources: [configmaps], operations: [CREATE]}]
  namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: %[1]s}}
`

// checkTunnel checks that the API server reaches an agent that rejects incoming connections.
func checkTunnel(t *testing.T, s, agent *scenario.Server, namespace string) {
	agent.MustShell(t, fmt.Sprintf(dropIncoming, s.Address))
	defer agent.MustShell(t, "nft delete table inet oneway")
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
	defer cancel()
	if conn, err := s.Dial(ctx, "tcp", agent.Address+":10250"); err == nil {
		_ = conn.Close()
		t.Fatal("the server can connect to the agent, so the test would prove nothing")
	}
	s.MustStopKelp(t) // closes existing connections
	s.MustStartKelp(t)
	s.AwaitNode(t, "agent", scenario.Joined)

	hosts.Eventually(t, scenario.Joined, "kubectl logs works for a pod on the agent", func(ctx context.Context) error {
		out, err := s.Kubectl(ctx, "-n", namespace, "logs", "on-agent")
		if err == nil && !strings.Contains(out, "listening on port 8080") {
			err = errors.New("the log is " + out)
		}
		return err
	})
	if out := s.MustKubectl(t, "-n", namespace, "exec", "on-agent", "--", "echo", "inside"); out != "inside" {
		t.Errorf("exec printed %q", out)
	}
	lines := s.StartKubectl(t, "-n", namespace, "port-forward", "pod/on-agent", "18081:8080")
	scenario.AwaitLine(t, lines, "Forwarding from 127.0.0.1:18081 -> 8080")
	scenario.AwaitPage(t, scenario.Soon, s.Dial, "http://127.0.0.1:18081/")
	if out := s.MustKubectl(t, "get", "--raw", "/api/v1/namespaces/"+namespace+"/services/on-agent:80/proxy/"); !strings.HasPrefix(out, "hello from on-agent") {
		t.Errorf("the Service proxy of the API server returned %q", out)
	}

	s.Apply(t, fmt.Sprintf(webhookPod, "agent", namespace))
	s.AwaitPod(t, namespace, "app=validator", scenario.PodUp)
	s.AwaitOutput(t, "kelp kubectl -n "+namespace+" logs validator | grep -c 'END CERTIFICATE'", "1")
	certificate := s.MustKubectl(t, "-n", namespace, "logs", "validator")
	s.Apply(t, fmt.Sprintf(webhookConfiguration, namespace, base64.StdEncoding.EncodeToString([]byte(certificate+"\n"))))
	hosts.Eventually(t, scenario.Soon, "the webhook on the agent rejects an object", func(ctx context.Context) error {
		_, err := s.Kubectl(ctx, "-n", namespace, "create", "configmap", "bad", "--dry-run=server")
		if err == nil {
			return errors.New("the object was accepted")
		}
		if !strings.Contains(err.Error(), "the webhook says no") {
			return err
		}
		return nil
	})
	s.MustKubectl(t, "-n", namespace, "create", "configmap", "good")
	s.MustKubectl(t, "delete", "validatingwebhookconfiguration", "validator")

	measured := time.Now()
	hosts.Eventually(t, scenario.Joined, "new metrics of the agent are available", func(ctx context.Context) error {
		out, err := s.Kubectl(ctx, "get", "nodemetrics.metrics.k8s.io", "agent", "-o", "jsonpath={.timestamp}")
		if err != nil {
			return err
		}
		if at, err := time.Parse(time.RFC3339, out); err != nil || at.Before(measured) {
			return fmt.Errorf("they are from %s, %w", out, err)
		}
		return nil
	})
	if out := s.MustKubectl(t, "top", "node", "agent"); !strings.Contains(out, "agent") {
		t.Errorf("kubectl top printed %q", out)
	}
	s.AwaitDiagnosis(t, scenario.Soon, "warning", "network: node agent is unreachable at "+agent.Address+":10250", "the API server reaches it through its tunnel", "behind a firewall on purpose")
}
