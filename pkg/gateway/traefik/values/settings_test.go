package values

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/apis"
)

func settingsOf(text string) Settings {
	var l Layers
	l.AddText("values", text)
	return l.Settings()
}

// The forms are those of templates/_podtemplate.tpl in the history of the chart.
func TestAllFormsOfTheRedirectAndOfProxiesApply(t *testing.T) {
	t.Parallel()
	const redirect, proxies = `{"redirectToHTTPS":true}`, `{"trustedProxies":["10.0.0.1/32","fd00::/8"]}`
	for _, c := range [][2]string{
		{"ports: {web: {redirectTo: websecure}}", redirect},
		{"ports: {web: {redirectTo: {port: websecure, permanent: true}}}", redirect},
		{"ports: {web: {redirections: {entryPoint: {to: websecure, scheme: https}}}}", redirect},
		{"ports: {web: {http: {redirections: {entryPoint: {to: websecure, permanent: false}}}}}", `{"redirectToHTTPS":true,"temporaryRedirect":true}`},
		{"additionalArguments: ['--entryPoints.web.http.redirections.entryPoint.to=:443']", redirect},
		{"globalArguments: [--entrypoints.web.http.redirections.entrypoint.to, websecure, --ping]", redirect},
		{"env: [{name: TZ, value: UTC}, {name: TRAEFIK_ENTRYPOINTS_WEB_HTTP_REDIRECTIONS_ENTRYPOINT_TO, value: websecure}]", redirect},
		{"ports: {web: {forwardedHeaders: {insecure: false, trustedIPs: [10.0.0.1, 'fd00::/8']}}}", proxies},
		{"additionalArguments: ['--entryPoints.web.forwardedHeaders.trustedIPs=10.0.0.1, fd00::/8']", proxies},
		{"ports: {web: {proxyProtocol: {trustedIPs: [10.0.0.0/8]}}}", `{"proxyProtocol":["10.0.0.0/8"]}`},
		{"ports: {websecure: {forwardedHeaders: {trustedIPs: [10.0.0.1]}}, web: {http: {redirections: {entryPoint: {}}}}}", "{}"},
		{"{deployment: {kind: DaemonSet}, service: {spec: {externalTrafficPolicy: Local}}, logs: {general: {level: DEBUG}}}", "{}"},
	} {
		s := settingsOf(c[0])
		if got, _ := json.Marshal(s.Web); string(got) != c[1] || len(s.LostLimits)+len(s.Lost) > 0 {
			t.Errorf("%s: got %s, %q, %q, want %s", c[0], got, s.LostLimits, s.Lost, c[1])
		}
	}
}

func TestValuesThatMayLimitAccessAreNamedWithoutTheirContent(t *testing.T) {
	t.Parallel()
	for _, c := range [][2]string{
		{"service: {type: ClusterIP}", "service.type"},
		{"service: {spec: {loadBalancerSourceRanges: [hidden]}}", "loadBalancerSourceRanges"},
		{"ports: {web: null}", "ports.web,"},
		{"ports: {web: {expose: {default: false}}}", "expose.default"},
		{"ports: {web: {exposedPort: 8080}}", "exposedPort"},
		{"ports: {web: {redirectTo: hidden}}", "redirectTo"},
		{"ports: {web: {forwardedHeaders: {insecure: true}}}", "never trusts all"},
		{"ports: {web: {forwardedHeaders: {trustedIPs: [0.0.0.0/0]}}}", "never trusts all"},
		{"ports: {web: {forwardedHeaders: {trustedIPs: [hidden]}}}", "list the CIDRs"},
		{"ports: {websecure: {middlewares: [hidden]}}", "name them in each route"},
		{"ports: {tunnel: {port: 8081}}", "for more entry points, run the real Traefik"},
		{"experimental: {plugins: {geo: {version: hidden}}}", "for plugins, run the real Traefik"},
		{"tlsOptions: {default: {sniStrict: true}}", "sniStrict"},
		{"providers: {kubernetesCRD: {enabled: false}}", "kubernetesCRD.enabled"},
		{"rbac: {namespaced: true}", "rbac.namespaced"},
		{"additionalArguments: [--hub.token=hidden]", "--hub.token"},
		{"loginOfTheFuture: hidden", "loginOfTheFuture"},
		{"a: [hidden", "line 1 is not valid YAML"},
	} {
		s := settingsOf(c[0])
		if got := strings.Join(s.LostLimits, "\n"); !strings.Contains(got, c[1]) || strings.Contains(got, "hidden") || len(s.Web.TrustedProxies) > 0 {
			t.Errorf("%s: got %+v, want %q", c[0], s, c[1])
		}
	}
}

func TestLaterValuesReplaceEarlierOnes(t *testing.T) {
	t.Parallel()
	var l Layers
	l.AddOverrides(apis.Overrides{
		ValuesContent: "ports: {web: {redirectTo: websecure, expose: false}}",
		ValuesSecrets: []apis.SecretKeys{{Name: "more", Keys: []string{"a", "b"}}},
	}, func(string) map[string][]byte { return map[string][]byte{"a": []byte("ports: {web: {expose: true}}")} })
	if s := l.Settings(); !s.Web.RedirectToHTTPS || len(s.LostLimits) != 1 || !strings.Contains(s.LostLimits[0], "key b of the Secret more is missing") {
		t.Errorf("got %+v", s)
	}
}

func TestOnlyMiddlewaresSourceRangesAndClientCertificatesClosePorts(t *testing.T) {
	t.Parallel()
	const required = "clientAuth: {secretNames: [ca], clientAuthType: RequireAndVerifyClientCert}"
	for _, c := range []struct {
		values         string
		web, webSecure bool
	}{
		{"ports: {web: {middlewares: [a]}}", true, false},
		{"ports: {websecure: {http: {middlewares: [a]}}}", false, true},
		{"additionalArguments: [--entryPoints.websecure.http.middlewares=a@file]", false, true},
		{"env: [{name: TRAEFIK_ENTRYPOINTS_WEB_HTTP_MIDDLEWARES, valueFrom: {}}]", true, false},
		{"service: {loadBalancerSourceRanges: [10.0.0.0/8]}", true, true},
		{"service: {spec: {loadBalancerSourceRanges: [10.0.0.0/8]}}", true, true},
		{"tlsOptions: {default: {" + required + "}}", false, true},
		{"tlsOptions: {default: {clientAuth: {secretNames: [ca]}}}", false, true},
		{"{tlsOptions: {staff: {" + required + "}}, ports: {websecure: {tls: {options: kube-system-staff@kubernetescrd}}}}", false, true},

		{values: "tlsOptions: {staff: {" + required + "}}"},
		{values: "tlsOptions: {default: {clientAuth: {secretNames: [ca], clientAuthType: VerifyClientCertIfGiven}}}"},
		{values: "tlsOptions: {default: {sniStrict: true, minVersion: VersionTLS13, clientAuth: {}}}"},
		{values: "service: {type: ClusterIP, loadBalancerSourceRanges: [], spec: {loadBalancerSourceRanges: [0.0.0.0/0, '::/0']}}"},
		{values: "ports: {web: {middlewares: [], forwardedHeaders: {insecure: true}}, tunnel: {middlewares: [a]}}"},
		{values: "{experimental: {plugins: {geo: {version: v1}}}, loginOfTheFuture: true}"},
		{values: "a: [b"},
	} {
		if s := settingsOf(c.values); s.Web.Closed != c.web || s.WebSecure.Closed != c.webSecure {
			t.Errorf("%s closes web: %t, and websecure: %t", c.values, s.Web.Closed, s.WebSecure.Closed)
		}
	}
}
