package check

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

type files map[string]string

// expect checks a directory. The result must have each of the texts between bars, and none with a "!".
func expect(t *testing.T, all files, wanted string) {
	t.Helper()
	directory := t.TempDir()
	for name, text := range all {
		name = filepath.Join(directory, name)
		_ = os.MkdirAll(filepath.Dir(name), 0o700) // WriteFile would fail, too
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	r, err := Files([]string{directory}, nil, time.Now())
	got := fmt.Sprintf("%v %+v\n%+v", err, r.Totals, r.NotChecked)
	for _, i := range r.Items {
		got += fmt.Sprintf("\n%s %s/%s %s in %s: %s", i.Kind, i.Namespace, i.Name, i.Verdict(), i.File, i.Problems)
	}
	got = strings.ReplaceAll(got, directory+"/", "")
	for want := range strings.SplitSeq(wanted, " | ") {
		if text, absent := strings.CutPrefix(want, "!"); strings.Contains(got, text) == absent {
			t.Errorf("want %q, got:\n%s", want, got)
		}
	}
}

func object(version, kind, name, spec string) string {
	return fmt.Sprintf("---\napiVersion: %s\nkind: %s\nmetadata: {name: %s}\nspec: {%s}\n", version, kind, name, spec)
}

func ofTraefik(kind, name, spec string) string {
	return object("traefik.io/v1alpha1", kind, name, spec)
}

func route(more string) string {
	return ofTraefik("IngressRoute", "web", `routes: [{match: 'Host("a.lab.test")', services: [{name: web, port: 80}]}], `+more)
}

const onlyOneWorks = "Works:1 Differs:0 Fails:0 NotChecked:0"

func TestPoliciesMustAdmitTheGateway(t *testing.T) {
	t.Parallel()
	admit := func(namespace, pods, port string) string {
		return object("networking.k8s.io/v1", "NetworkPolicy", namespace, "podSelector: {matchLabels: {"+pods+"}}, ingress: [{ports: [{port: "+port+
			"}], from: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: "+namespace+"}}}]}]")
	}
	app := route("") + object("v1", "Service", "web", "selector: {app: a}, ports: [{port: 80, targetPort: http}]") +
		object("apps/v1", "Deployment", "web", "selector: {}, template: {metadata: {labels: {app: a, tier: front}}, spec: {containers: [{ports: [{name: http, containerPort: 8080}]}]}}")
	expect(t, files{"a.yaml": app, "b/c.yml": admit("kube-system", "tier: front", "8080")}, "web fails | 502: NetworkPolicy default/kube-system | kelp-gateway")
	expect(t, files{"a.yaml": app + admit("kube-system", "tier: back", "8080")}, onlyOneWorks)
	expect(t, files{"a.yaml": app + admit("traefik", "app: a", "8080") + admit("kelp-gateway", "", "http")}, onlyOneWorks)
	expect(t, files{"a.yaml": app + admit("kelp-gateway", "", "80")}, "web fails")
	expect(t, files{"a.yaml": route("") + admit("kube-system", "", "80")}, "web fails")
	expect(t, files{"a.yaml": admit("traefik", "app: login", "80")}, "NetworkPolicy default/traefik fails")
}

func TestSettingsOfTraefikAreFoundInEachForm(t *testing.T) {
	t.Parallel()
	const values = "{ports: {web: {redirectTo: websecure}}, service: {type: ClusterIP}}"
	for _, all := range []files{
		{"any.yaml": values},
		{"chart/values.yaml": "traefik: " + values},
		{"a.yaml": object("helm.cattle.io/v1", "HelmChart", "edge", "chart: traefik/traefik, set: {ports.web.redirectTo: websecure, service.type: ClusterIP}")},
		{"a.yaml": object("helm.toolkit.fluxcd.io/v2", "HelmRelease", "edge", "chart: {spec: {chart: traefik}}, values: "+values)},
		{"a.yaml": object("argoproj.io/v1alpha1", "Application", "edge", "sources: [{chart: traefik, helm: {values: '"+values+"'}}]")},
		{"kustomization.yaml": "helmCharts: [{name: traefik, valuesInline: " + values + "}]"},
		{"kustomization.yaml": "configMapGenerator: [{name: edge, files: [v.yaml]}]", "v.yaml": values},
	} {
		expect(t, all, "Fails:1 NotChecked:0 | set gateway.redirectToHTTPS | ignores service.type")
	}
	expect(t, files{"a.yaml": object("helm.cattle.io/v1", "HelmChartConfig", "traefik, namespace: kube-system", "values: "+values)}, "Fails:1 | service.type | !redirect")
}

func TestHostsNeedTheIntendedCertificate(t *testing.T) {
	t.Parallel()
	store := ofTraefik("TLSStore", "default", "defaultCertificate: {secretName: tls}")
	certificate := func(name string) string {
		return object("cert-manager.io/v1", "Certificate", "c", "secretName: tls, dnsNames: ['"+name+"']")
	}
	expect(t, files{"a.yaml": route("tls: {certResolver: le}") + store + certificate("*.lab.test")}, "Works:2")
	expect(t, files{"a.yaml": route("tls: {}") + store + certificate("*.test")}, "web differs | a.lab.test gets an automatic")
	expect(t, files{"a.yaml": route("tls: {secretName: tls}") + certificate("b.lab.test")}, "web differs | default/tls")
	expect(t, files{"a.yaml": route("tls: {certResolver: le}")}, "web differs | gateway.acme.email")
}

func TestRefusalsNameAWay(t *testing.T) {
	t.Parallel()
	const realTraefik = "Fails:1 | examples/addons/traefik.yaml"
	expect(t, files{"a.yaml": route("entryPoints: [tunnel]")}, realTraefik+" | !websecure for HTTPS")
	expect(t, files{"a.yaml": ofTraefik("Middleware", "geo", "plugin: {geo: {}}")}, realTraefik)
	expect(t, files{"a.yaml": ofTraefik("TLSOption", "default", "")}, realTraefik)
	expect(t, files{"a.yaml": ofTraefik("IngressRouteTCP", "db", "routes: [{match: 'HostSNI(`*`)', services: [{name: db}]}]")}, realTraefik+" | expose service db")
	expect(t, files{"a.yaml": object("v1", "Service", "vpn", "selector: {app.kubernetes.io/name: traefik}")}, "Fails:1 | create it in kelp-gateway")
	expect(t, files{"a.yaml": object("networking.k8s.io/v1", "ingress", "web", "")}, "Fails:1 | use one of Ingress")
	expect(t, files{"a.yaml": object("traefik.io/v1", "Middleware", "m", "")}, "Fails:1 | convert it to traefik.io/v1alpha1")
	expect(t, files{"tunnel.yaml": "ingress: [{service: 'http://traefik.kube-system:80'}]"}, "Fails:1 | gateway.kelp-gateway.svc")
	expect(t, files{"a.yaml": object("gateway.networking.k8s.io/v1", "Gateway", "g", "gatewayClassName: traefik")}, "Fails:1 | gatewayClassName: kelp")
}

func TestSettingsOfOtherControllersAreReported(t *testing.T) {
	t.Parallel()
	gateway := func(name, spec string) string { return object("gateway.networking.k8s.io/v1", "Gateway", name, spec) }
	expect(t, files{"a.yaml": gateway("a", "gatewayClassName: envoy") + gateway("b", "gatewayClassName: kelp")}, "Fails:1 | shares its addresses")
	expect(t, files{"a.yaml": gateway("a", "gatewayClassName: envoy, infrastructure: {annotations: {lbipam.cilium.io/ips: 192.0.2.1}}")}, "192.0.2.1 to network.")
	expect(t, files{"a.yaml": gateway("a", "gatewayClassName: kelp, addresses: [{value: 192.0.2.1}]")}, "Differs:1 | 192.0.2.1 to network.")
	expect(t, files{"a.yaml": object("gateway.envoyproxy.io/v1alpha1", "SecurityPolicy", "login", "targetRefs: [{kind: HTTPRoute}]")}, "Fails:1 | Middleware")
	expect(t, files{"a.yaml": "releases:\n- chart: repo/ingress-nginx", "b.yaml": "releases:\n# - chart: repo/ingress-nginx"}, "NotChecked:1 | gateway.defaultCertificate")
	expect(t, files{"traefik/values.yaml": "service: {annotations: {metallb.io/loadBalancerIPs: 192.0.2.1}}"}, "Fails:1 | network.loadBalancerAddresses")
}
