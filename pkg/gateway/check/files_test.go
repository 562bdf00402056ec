package check

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestRepositoriesAreReadAsTheyAreDeployed(t *testing.T) {
	t.Parallel()
	expect(t, files{
		"base/kustomization.yaml": "resources: [web.yaml]", "base/web.yaml": route("entryPoints: [tunnel]"),
		"prod/kustomization.yaml": "{namespace: shop, bases: [../base], patchesStrategicMerge: [patch.yaml], secretGenerator: [{name: s, envs: [.env]}]}",
		"prod/patch.yaml":         ofTraefik("IngressRoute", "web", "entryPoints: [web]"),
		".git/a.yaml":             route(""), "README.md": route(""), "ci.yaml": "a: [", "Chart.yaml": "apiVersion: v2\nname: a",
		"secret.sops.yaml": "{apiVersion: v1, kind: Secret, metadata: {name: s}, data: {a: 'ENC[AES256_GCM]'}}",
	}, onlyOneWorks+" | shop/web works in base/web.yaml")
	expect(t, files{
		"apps/web.yaml": strings.Replace(route("entryPoints: ['${ENTRY}']"), "lab.test", "${SECRET_DOMAIN}", 1),
		"flux.yaml":     object("kustomize.toolkit.fluxcd.io/v1", "Kustomization", "a", "path: ./apps, targetNamespace: shop, postBuild: {substitute: {ENTRY: web}}"),
	}, onlyOneWorks+" | shop/web works")
	expect(t, files{"apps/web.yaml": route(""), "argo.yaml": object("argoproj.io/v1alpha1", "Application", "a", "source: {path: apps}, destination: {namespace: shop}")}, "shop/web works")
}

func TestWhatCannotBeCheckedIsListed(t *testing.T) {
	t.Parallel()
	const gap = "NotChecked:1 | Invalid:false | "
	expect(t, files{"templates/a.yaml": route("{{ .Values.more }}")}, gap+"helm template")
	expect(t, files{"a.yaml.j2": route("")}, gap+"template")
	expect(t, files{"a.yaml": route("tls: {secretName: '${NAME}'}")}, gap+"${NAME}")
	expect(t, files{"a.yaml": route("entryPoints: ['ENC[AES256_GCM]']")}, gap+"sops -d | Fails:0")
	expect(t, files{"on.yaml": "server: {ingress: {enabled: true}}", "off.yaml": "ingress: {enabled: false}"}, gap+"on.yaml")
	expect(t, files{"kustomization.yaml": "resources: [., a.yaml]", "a.yaml": route("")}, gap+"kustomize fails | Works:1")
	expect(t, files{"a.yaml": ofTraefik("Middleware", "m", "compress: {}"), "b.yaml": ofTraefik("Middleware", "m", "retry: {}")}, gap+"each cluster")
}

func TestKustomizationsUseNoNetwork(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { t.Errorf("got a request for %s", r.URL) }))
	defer server.Close()
	for _, field := range []string{"bases: [URL]", "components: [URL]", "transformers: [URL]", "patchesStrategicMerge: [URL]", "patchesJson6902: [{path: URL}]", "configMapGenerator: [{name: a, env: URL}]"} {
		expect(t, files{"a.yaml": route(""), "kustomization.yaml": "resources: [a.yaml]\n" + strings.Replace(field, "URL", "'"+server.URL+"/a/b'", 1)}, "Works:1 | NotChecked:1")
	}
}

func TestFilesAreReadAsPeopleSaveThem(t *testing.T) {
	t.Parallel()
	two := route("") + ofTraefik("Middleware", "m", "compress: {}")
	const line = `{"apiVersion": "traefik.io/v1alpha1", "kind": "Middleware", "metadata": {"name": "m"}, "spec": {"compress": {}}}` + "\n"
	for _, text := range []string{"\ufeff" + two, strings.ReplaceAll(two, "\n", "\r"), route("") + "--- " + line, line + strings.Replace(line, `"m"`, `"n"`, 1)} {
		expect(t, files{"a.YAML": text}, "Works:2 | NotChecked:0")
	}
	expect(t, files{"a.yaml": "```yaml\n" + two + "```\n"}, "Invalid:true | cannot start any token")
	expect(t, files{"a.yaml": strings.ReplaceAll(two, "kind: ", "kind:\u00a0")}, "Invalid:true")
	expect(t, files{"a.yaml": object("networking.k8s.io/v1", "Ingress", "web", `defaultBackend: {service: {name: a, port: {number: "80"}}}`)}, "Invalid:true | service.port.number has the type string")
}

func TestApplicationSetsGiveDirectoriesTheirNamespaces(t *testing.T) {
	t.Parallel()
	for namespace, want := range map[string]string{
		"{{path.basename}}": "shop/web works", "{{ index .path.segments 1 }}-{{path[0]}}": "shop-apps/web works", "one": "one/web fails", "{{path[7]}}": "default/web fails",
	} {
		expect(t, files{
			"apps/shop/a.yaml": route(""), "apps/bank/templates/a.yaml": object(networking, "NetworkPolicy", "deny", "podSelector: {}, policyTypes: [Ingress]"),
			"set.yaml": object("argoproj.io/v1alpha1", "ApplicationSet", "all",
				"generators: [{git: {directories: [{path: apps/*}]}}], template: {spec: {source: {path: '{{.path.path}}'}, destination: {namespace: '"+namespace+"'}}}"),
		}, want)
	}
}
