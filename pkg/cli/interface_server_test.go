package cli

import (
	"go/ast"
	"go/token"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"sigs.k8s.io/yaml"

	"github.com/kelp-project/kelp/manifests"
	"github.com/kelp-project/kelp/pkg/admin/metrics"
	"github.com/kelp-project/kelp/pkg/node/images"
	"github.com/kelp-project/kelp/pkg/node/images/imageref"
	"github.com/kelp-project/kelp/pkg/supervisor"
)

// components adds the names of components, and the routes and arguments that accept them.
func (p promises) components(code codebase) {
	var snap supervisor.Snapshot
	given := slices.Clone(metrics.Components())
	declared := code["pkg/apis/names"]
	for _, constant := range declared.constants {
		name := declared.value(constant)
		snap.Components = append(snap.Components, supervisor.Status{Name: name, State: supervisor.Ready})
		given = append(given, name)
	}
	endpoints := metrics.Endpoints(func() supervisor.Snapshot { return snap }, metrics.Sources{})
	served := func(path string) bool {
		response := httptest.NewRecorder()
		endpoints.ServeHTTP(response, httptest.NewRequest(http.MethodGet, path, nil))
		return response.Code != http.StatusNotFound
	}
	for _, name := range given {
		if served("/readyz/" + name) {
			p.add("component %s", name)
		}
		if served("/metrics?component=" + name) {
			p.add("route /metrics?component=%s", name)
		}
	}
	for _, check := range metrics.HealthPaths {
		if served("/" + check) {
			p.add("route /%s", check)
		}
	}
	for _, name := range componentsWithArguments {
		p.add("command kelp args %s", name)
	}
}

// metrics adds kelp's own metrics with their types and labels. The gateway creates its own with the
// functions of Prometheus.
func (p promises) metrics(code codebase) {
	add := func(name, kind string, labels []string) {
		p.add("metric %s %s", name, kind)
		for _, label := range labels {
			p.add("metric %s{%s}", name, label)
		}
	}
	for _, m := range metrics.Table {
		add(m.Name, m.Kind, m.Labels)
	}
	for _, pkg := range code {
		pkg.inspect(func(n ast.Node) {
			call, ok := n.(*ast.CallExpr)
			if !ok || len(call.Args) == 0 {
				return
			}
			opts, ok := call.Args[0].(*ast.CompositeLit)
			if !ok || !strings.HasPrefix(pkg.value(field(opts, "Name")), "kelp_") {
				return
			}
			var labels []string
			if list, ok := call.Args[len(call.Args)-1].(*ast.CompositeLit); ok && list != opts {
				for _, label := range list.Elts {
					labels = append(labels, pkg.value(label))
				}
			}
			add(pkg.value(field(opts, "Name")), strings.ToLower(strings.TrimSuffix(selected(opts.Type), "Opts")), labels)
		})
	}
}

var (
	routePattern = regexp.MustCompile(`^(?:[A-Z]+ )?(/[a-z0-9][^ *%?]*)$`)
	systemPath   = regexp.MustCompile(`^/(dev|etc|kelp|lib|opt|proc|registry|run|sys|usr|var)/`)
)

// routes adds the paths that kelp serves on the API port, on the status socket, through tunnels and
// in the gateway: all below /v1-kelp/, constants called …Path, the patterns of handlers, and the paths
// that the API listener compares with.
func (p promises) routes(code codebase) {
	for dir, pkg := range code {
		add := func(e ast.Expr) {
			if m := routePattern.FindStringSubmatch(pkg.value(e)); m != nil && !systemPath.MatchString(m[1]) {
				p.add("route %s", m[1])
			}
		}
		for name, value := range pkg.constants {
			if strings.HasSuffix(name, "Path") {
				add(value)
			}
		}
		pkg.inspect(func(n ast.Node) {
			if e, ok := n.(ast.Expr); ok && strings.HasPrefix(pkg.value(e), "/v1-kelp/") {
				add(e)
			}
			if call, ok := n.(*ast.CallExpr); ok && len(call.Args) == 2 && strings.HasPrefix(selected(call.Fun), "Handle") {
				add(call.Args[0])
			}
			if equal, ok := n.(*ast.BinaryExpr); ok && equal.Op == token.EQL && dir == "pkg/controlplane/listener" {
				add(equal.Y)
			}
		})
	}
}

var kelpKey = regexp.MustCompile(`^([a-z]+\.)*kelp\.io/[a-z-]+$`)

// objects adds the fields of the packaged CustomResourceDefinitions, and the labels, annotations and
// classes of kelp that a page mentions.
func (p promises) objects(t *testing.T, code codebase) {
	for _, text := range readAll(t, manifests.FS, "*.yaml") {
		for document := range strings.SplitSeq(text, "\n---\n") {
			if strings.Contains(document, "\nkind: CustomResourceDefinition\n") {
				p.definition(t, document)
			}
		}
	}
	docs := os.DirFS(filepath.Join(checkout, "docs"))
	pages := strings.Join(readAll(t, docs, "*.md"), "") + strings.Join(readAll(t, docs, "*/*.md"), "")
	for _, pkg := range code {
		for _, constant := range pkg.constants {
			if key := pkg.value(constant); kelpKey.MatchString(key) && strings.Contains(pages, key) {
				p.add("key %s", key)
			}
		}
	}
}

func (p promises) definition(t *testing.T, document string) {
	var crd apiextensionsv1.CustomResourceDefinition
	if err := yaml.Unmarshal([]byte(document), &crd); err != nil {
		t.Fatal(err)
	}
	for _, v := range crd.Spec.Versions {
		if !v.Served {
			continue
		}
		at := "api " + crd.Spec.Group + "/" + v.Name + " " + crd.Spec.Names.Kind + " "
		for _, name := range append(crd.Spec.Names.ShortNames, crd.Spec.Names.Plural) {
			p.add("%sas %s, %s", at, name, crd.Spec.Scope)
		}
		p.schema(at, *v.Schema.OpenAPIV3Schema)
	}
}

func (p promises) schema(at string, s apiextensionsv1.JSONSchemaProps) {
	for name, property := range s.Properties {
		p.schema(at+"."+name, property)
	}
	for _, value := range s.Enum {
		p.add("%s = %s", at, value.Raw)
	}
	switch {
	case s.Items != nil && s.Items.Schema != nil:
		p.schema(at+"[]", *s.Items.Schema)
	case len(s.Properties) == 0:
		p[strings.TrimSpace(at+" "+s.Type)] = true
	}
}

// images adds the packaged images. Only the tag of BusyBox is for the pods of users.
func (p promises) images() {
	p.add("image %s", imageref.BusyBox)
	for _, ref := range images.Names {
		name, _, _ := strings.Cut(ref, ":")
		p.add("image %s", name)
	}
}

func readAll(t *testing.T, files fs.FS, pattern string) []string {
	t.Helper()
	found, err := fs.Glob(files, pattern)
	if err != nil || len(found) == 0 {
		t.Fatalf("found no file %s: %v", pattern, err)
	}
	var texts []string
	for _, name := range found {
		text, err := fs.ReadFile(files, name)
		if err != nil {
			t.Fatal(err)
		}
		texts = append(texts, string(text))
	}
	return texts
}
