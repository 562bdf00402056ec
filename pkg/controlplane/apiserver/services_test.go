package apiserver

import (
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/controlplane/apiserver/external"
)

func TestEachConfiguredServiceIsChecked(t *testing.T) {
	t.Parallel()
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusServiceUnavailable)
	}))
	defer server.Close()
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	kubeconfig := fileWith(t, fmt.Sprintf(`apiVersion: v1
kind: Config
current-context: c
contexts: [{name: c, context: {cluster: c}}]
clusters: [{name: c, cluster: {server: %q, certificate-authority-data: %s}}]
`, server.URL, base64.StdEncoding.EncodeToString(ca)))
	authentication := fileWith(t, fmt.Sprintf(`apiVersion: apiserver.config.k8s.io/v1
kind: AuthenticationConfiguration
jwt:
- issuer: {url: "%[1]s/a", audiences: [k], certificateAuthority: %[2]q}
  claimMappings: {username: {claim: sub, prefix: a}}
- issuer: {url: "%[1]s/b", audiences: [k], certificateAuthority: %[2]q}
  claimMappings: {username: {claim: sub, prefix: b}}
`, server.URL, ca))
	authorization := fileWith(t, fmt.Sprintf(`apiVersion: apiserver.config.k8s.io/v1
kind: AuthorizationConfiguration
authorizers:
- {type: RBAC, name: rbac}
- type: Webhook
  name: policy
  webhook:
    timeout: 30s
    subjectAccessReviewVersion: v1
    failurePolicy: Deny
    connectionInfo: {type: KubeConfigFile, kubeConfigFile: %q}
`, kubeconfig))
	for args, want := range map[string][]string{
		"": nil,
		"oidc-client-id=k oidc-issuer-url=" + server.URL + " oidc-ca-file=" + fileWith(t, string(ca)): {"issuer " + server.URL},
		"authentication-config=" + authentication:                                                     {"issuer " + server.URL + "/a", "issuer " + server.URL + "/b"},
		"authentication-token-webhook-config-file=" + kubeconfig:                                      {"authentication webhook at " + server.URL},
		"authorization-mode=Node,RBAC,Webhook authorization-webhook-config-file=" + kubeconfig:        {`authorization webhook "default"`},
		"authorization-config=" + authorization:                                                       {"the requests that reach this authorizer are denied"},
		"audit-policy-file=/p audit-webhook-config-file=" + kubeconfig:                                {"audit webhook at " + server.URL},
		"audit-webhook-config-file=" + kubeconfig:                                                     nil,
	} {
		cfg := sample()
		cfg.Args.APIServer = strings.Fields(args)
		paths := cfg.Paths()
		paths.RunDir = t.TempDir()
		opts, err := New(cfg, Inputs{Paths: paths, Datastore: sqlite}).parse()
		if err != nil {
			t.Fatalf("%s: %v", args, err)
		}
		sources, err := serviceSources(opts, AuthenticationFile(paths))
		if err != nil || (len(sources) == 0) != (len(want) == 0) {
			t.Fatalf("%s: got %d sources and the error %v", args, len(sources), err)
		}
		monitor := external.NewMonitor(sources)
		_ = monitor.Check(t.Context()) // the first failure is not reported
		got := fmt.Sprint(monitor.Check(t.Context()))
		if strings.Count(got, "status 503") != len(want) {
			t.Errorf("%s: got %s, want %d services that respond with 503", args, got, len(want))
		}
		for _, part := range want {
			if !strings.Contains(got, part) {
				t.Errorf("%s: got %s, want %s", args, got, part)
			}
		}
	}
}
