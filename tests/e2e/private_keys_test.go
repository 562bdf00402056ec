//go:build e2e

package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/tests/internal/scenario"
)

// checkNoKeyIsServed sends requests to the join API and the API server: anonymously, with the agent
// token and with the certificate of an agent. No response contains a private key, and neither do
// the files of the datastore.
func checkNoKeyIsServed(t *testing.T, s, agent *scenario.Server, agentToken string) {
	agent.MustWriteFile(t, "/root/agent-token", "Authorization: Bearer "+agentToken+"\n")
	tls := scenario.DataDir + "/agent/tls/"
	for who, credential := range map[string]string{
		"no credentials":       "",
		"the agent token":      "-H @/root/agent-token",
		"an agent certificate": "--cert " + tls + "kubelet.crt --key " + tls + "kubelet.key",
		"both":                 "-H @/root/agent-token --cert " + tls + "kubelet.crt --key " + tls + "kubelet.key",
	} {
		for _, c := range []struct{ method, path, status string }{
			{"GET", "/v1-kelp/cluster", ""},
			{"POST", "/v1-kelp/node", ""},
			{"POST", "/v1-kelp/server", "40"},
			{"GET", "/v1-kelp/tunnel", "40"},
			{"GET", "/v1-kelp/token", "404"},
			{"GET", "/v1-kelp/../server/tls/server-ca.key", ""},
			{"GET", "/cacerts", ""},
			{"GET", "/api/v1/secrets", "40"},
			{"GET", "/api/v1/namespaces/kube-system/secrets", "40"},
		} {
			body := ""
			if c.method == "POST" {
				body = "-d '{}'"
			}
			out := agent.MustShell(t, fmt.Sprintf("curl -sk --path-as-is --max-time 60 %s %s -w '\\n%%{http_code}' https://%s:6443%s", body, credential, s.Address, c.path))
			if strings.Contains(out, "PRIVATE KEY") {
				t.Errorf("%s %s with %s returned a private key", c.method, c.path, who)
			}
			if code := out[strings.LastIndex(out, "\n")+1:]; c.status != "" && !strings.HasPrefix(code, c.status) {
				t.Errorf("%s %s with %s returned status %s, want %s", c.method, c.path, who, code, c.status)
			}
		}
	}
	scenario.CheckNoKeyInFiles(t, s, scenario.DataDir+"/server/db")
}
