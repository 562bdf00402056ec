package ingress

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"sigs.k8s.io/yaml"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/internal/golden"
)

// load reads an Ingress and the objects that it refers to.
func load(t *testing.T, text []byte) (*networkingv1.Ingress, objects) {
	t.Helper()
	in := &networkingv1.Ingress{}
	found := newObjects("cluster.local")
	found.traefik = (&Files{}).traefikObjects()
	for _, document := range bytes.Split(text, []byte("\n---\n")) {
		decode := func(o any) {
			if err := yaml.UnmarshalStrict(document, o); err != nil {
				t.Fatal(err)
			}
		}
		switch {
		case bytes.Contains(document, []byte("\nkind: Service\n")):
			s := &corev1.Service{}
			decode(s)
			found.services[s.Name] = s
		case bytes.Contains(document, []byte("\nkind: Secret\n")):
			s := &corev1.Secret{}
			decode(s)
			found.secrets[s.Name] = s
		case bytes.Contains(document, []byte("\nkind: ConfigMap\n")):
			s := &corev1.ConfigMap{}
			decode(s)
			found.configMaps[s.Name] = s
		default:
			decode(in)
		}
	}
	return in, found
}

func compilerFor(t *testing.T, text []byte) *compiler {
	t.Helper()
	in, found := load(t, text)
	return newCompiler(in, class{name: "kelp"}, found)
}

// The golden files contain the routing documents and the problems for the Ingresses in testdata.
func TestCompile(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob("testdata/*.yaml")
	if err != nil || len(files) == 0 {
		t.Fatalf("no files: %v", err)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		route, problems := compilerFor(t, text).compile()
		var out bytes.Buffer
		encoder := json.NewEncoder(&out)
		encoder.SetEscapeHTML(false)
		encoder.SetIndent("", "  ")
		if err := encoder.Encode(route); err != nil {
			t.Fatal(err)
		}
		out.WriteString(strings.Join(problems, "\n") + "\n")
		golden.Check(t, strings.TrimSuffix(filepath.Base(file), ".yaml")+".golden", out.Bytes())
	}
}

const simple = `
kind: Ingress
metadata: {name: web, namespace: shop}
spec: {defaultBackend: {service: {name: web, port: {number: 80}}}}
---
apiVersion: v1
kind: Service
metadata: {name: web, namespace: shop}
spec: {ports: [{port: 80}]}
---
apiVersion: v1
kind: Secret
metadata: {name: empty, namespace: shop}
`

// compileWith compiles an Ingress with these annotations of ingress-nginx.
func compileWith(t *testing.T, annotations map[string]string) (routing.Route, string) {
	t.Helper()
	in, found := load(t, []byte(simple))
	in.Annotations = map[string]string{}
	for name, value := range annotations {
		if !strings.Contains(name, "/") {
			name = nginxPrefix + name
		}
		in.Annotations[name] = value
	}
	route, problems := newCompiler(in, class{name: "kelp"}, found).compile()
	return route, strings.Join(problems, "\n")
}

// An application must not become public because kelp does not support the annotation that protects
// it.
func TestUnsupportedAccessLimitsRejectRequests(t *testing.T) {
	t.Parallel()
	for name, annotations := range map[string]map[string]string{
		"authentication by any host": {"auth-url": "https://$host/auth"},
		"client certificates":        {"auth-tls-secret": "shop/ca"},
		"digest authentication":      {"auth-type": "digest", "auth-secret": "empty"},
		"missing users":              {"auth-type": "basic", "auth-secret": "missing"},
		"no users":                   {"auth-type": "basic", "auth-secret": "empty"},
		"users of another one":       {"auth-type": "basic", "auth-secret": "bank/users"},
		"invalid address":            {"whitelist-source-range": "10.0.0.0/8,office"},
		"all addresses denied":       {"denylist-source-range": "0.0.0.0/0,::/0"},
		"snippet":                    {"server-snippet": "limit_except GET { deny all; }"},
		"unverified backend":         {"proxy-ssl-verify": "on"},
		"middleware of Traefik":      {traefikPrefix + "router.middlewares": "shop-auth@kubernetescrd"},
		"client options of Traefik":  {traefikPrefix + "router.tls.options": "shop-mtls@kubernetescrd"},
	} {
		route, problems := compileWith(t, annotations)
		if len(route.Rules) != 1 || route.Rules[0].Status != 503 || len(route.Rules[0].Backends) > 0 || !strings.Contains(problems, "all requests get the status 503: ") {
			t.Errorf("%s: %+v, %s", name, route.Rules, problems)
		}
	}
	if route, problems := compileWith(t, map[string]string{"configuration-snippet": `sub_filter allow deny;`}); route.Rules[0].Status != 0 || !strings.Contains(problems, "sub_filter") {
		t.Errorf("a snippet that limits nothing: %+v, %s", route.Rules, problems)
	}
	if route, problems := compileWith(t, map[string]string{"canary": "true"}); len(route.Rules)+len(route.Attachments) > 0 || problems == "" {
		t.Errorf("a canary Ingress is served: %+v", route)
	}
}

// Only administrators may refer to objects of other namespaces.
func TestOtherNamespacesAreNotAccessible(t *testing.T) {
	t.Parallel()
	in, _ := load(t, []byte(simple))
	in.Annotations = map[string]string{}
	for _, name := range []string{authSecret, backendCASecret, clientCASecret, authHeaders, customHeaders} {
		in.Annotations[nginxPrefix+name] = "bank/users"
	}
	if got := strings.Join(references(in), " "); got != "Service/shop/web" {
		t.Errorf("an Ingress in the namespace shop can use %s", got)
	}
	in.Annotations[nginxPrefix+authSecret] = "shop/users"
	if got := strings.Join(references(in), " "); got != "Secret/shop/users Service/shop/web" {
		t.Errorf("an Ingress in the namespace shop can use %s", got)
	}
}

func TestInvalidValuesAreReported(t *testing.T) {
	t.Parallel()
	for name, value := range map[string]string{
		"proxy-body-size": "8 MB", "proxy-read-timeout": "1m", "ssl-redirect": "maybe", "affinity": "ip", "permanent-redirect": "/elsewhere", "temporal-redirect": "https://$geoip_city/",
		"permanent-redirect-code": "200", "cors-max-age": "long", "custom-headers": "bank/headers", "backend-protocol": "FCGI",
		traefikPrefix + "router.entrypoints": "internal", traefikPrefix + "router.pathmatcher": "Header",
	} {
		if _, problems := compileWith(t, map[string]string{name: value}); problems == "" || strings.Contains(problems, "does not support") {
			t.Errorf("%s: %s is accepted: %q", name, value, problems)
		}
	}
}

func TestAllowedSources(t *testing.T) {
	t.Parallel()
	for want, lists := range map[string][2]string{
		"":                                  {"", ""},
		"10.0.0.0/8 192.0.2.1/32":           {"10.1.2.3/8 192.0.2.1", ""},
		"10.128.0.0/9":                      {"10.0.0.0/8", "10.0.0.0/9 192.0.2.1"},
		"10.0.0.0/32 10.0.0.2/31":           {"10.0.0.0/30", "10.0.0.1"},
		"128.0.0.0/1 ::/0":                  {"", "0.0.0.0/1"},
		"2001:db8::/33":                     {"2001:db8::/32", "2001:db8:8000::/33"},
		"0.0.0.0/1 128.0.0.0/2 192.0.0.0/3": {"0.0.0.0/0", "224.0.0.0/3"},
	} {
		got, err := allowedSources(strings.Fields(lists[0]), strings.Fields(lists[1]))
		if err != nil || strings.Join(got, " ") != want {
			t.Errorf("%v: %v, %v, want %s", lists, got, err, want)
		}
	}
}

var quoted = regexp.MustCompile("`([^`]+)`")

// The table in docs/reference/gateway.md has exactly the annotations that kelp supports.
func TestAnnotationsAreDocumented(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../../docs/reference/gateway.md")
	if err != nil {
		t.Fatal(err)
	}
	_, table, _ := strings.Cut(string(page), "| ingress-nginx | Traefik | effect |")
	table, _, _ = strings.Cut(table, "\n\n")
	c := compilerFor(t, []byte(simple))
	c.compile()
	supported := c.known
	for _, name := range []string{nginxPrefix + "canary", tlsOptions} {
		delete(supported, name)
	}
	for line := range strings.Lines(table) {
		columns := strings.Split(line, "|")
		if len(columns) < 4 {
			continue
		}
		for i, prefix := range []string{nginxPrefix, traefikPrefix} {
			for _, m := range quoted.FindAllStringSubmatch(columns[i+1], -1) {
				name := prefix + m[1]
				if !supported[name] && !strings.HasPrefix(m[1], "service.") && (prefix == nginxPrefix || strings.Contains(m[1], ".")) {
					t.Errorf("docs/reference/gateway.md lists %s, which kelp does not read", name)
				}
				delete(supported, name)
			}
		}
	}
	for name := range supported {
		t.Errorf("docs/reference/gateway.md does not list %s", name)
	}
}
