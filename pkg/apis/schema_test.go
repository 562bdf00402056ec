package apis

import (
	"io/fs"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/yaml"

	"github.com/kelp-project/kelp/manifests"
)

// withoutEffect are the fields about Jobs of k3s, which kelp accepts and does not read.
var withoutEffect = []string{"HelmChart.spec.bootstrap", "HelmChart.spec.jobImage", "HelmChart.spec.podSecurityContext", "HelmChart.spec.securityContext"}

// The API server silently drops a field that the schema lacks, and kelp one that the type lacks.
func TestTypesAgreeWithTheirDefinitions(t *testing.T) {
	t.Parallel()
	kinds := map[string]struct {
		resource schema.GroupVersionResource
		object   any
	}{
		AddonKind: {Addons, Addon{}}, SnapshotKind: {Snapshots, Snapshot{}}, UpgradeKind: {Upgrades, Upgrade{}},
		HelmChartKind: {HelmCharts, HelmChart{}}, HelmChartConfigKind: {HelmChartConfigs, HelmChartConfig{}},
	}
	for _, d := range definitions(t) {
		kind, version := d.Names.Kind, d.Versions[0]
		k := kinds[kind]
		delete(kinds, kind)
		if served := (schema.GroupVersionResource{Group: d.Group, Version: version.Name, Resource: d.Names.Plural}); served != k.resource {
			t.Errorf("%s is served as %v, but this package has %v", kind, served, k.resource)
			continue
		}
		compare(t, kind, reflect.TypeOf(k.object), *version.Schema.OpenAPIV3Schema)
	}
	for kind := range kinds {
		t.Errorf("%s has no definition in manifests/", kind)
	}
}

func definitions(t *testing.T) (all []apiextensionsv1.CustomResourceDefinitionSpec) {
	t.Helper()
	files, _ := fs.Glob(manifests.FS, "*") // the pattern is valid
	for _, file := range files {
		text, err := manifests.FS.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for document := range strings.SplitSeq(string(text), "\n---\n") {
			if !strings.Contains(document, "\nkind: CustomResourceDefinition\n") {
				continue
			}
			var d apiextensionsv1.CustomResourceDefinition
			if err := yaml.Unmarshal([]byte(document), &d); err != nil {
				t.Fatalf("%s: %v", file, err)
			}
			all = append(all, d.Spec)
		}
	}
	return all
}

var schemaTypes = map[reflect.Kind]string{
	reflect.String: "string", reflect.Bool: "boolean", reflect.Int: "integer", reflect.Int64: "integer",
	reflect.Slice: "array", reflect.Map: "object", reflect.Struct: "object", reflect.Interface: "",
}

func compare(t *testing.T, path string, goType reflect.Type, s apiextensionsv1.JSONSchemaProps) {
	t.Helper()
	if goType.Kind() == reflect.Pointer {
		goType = goType.Elem()
	}
	want, known := schemaTypes[goType.Kind()]
	isTime := goType == reflect.TypeFor[time.Time]() || goType == reflect.TypeFor[metav1.Time]()
	if isTime {
		want = "string"
	}
	switch {
	case !known || s.Type != want || isTime != (s.Format == "date-time"):
		t.Errorf("%s is a %s in Go, but has type %q and format %q in the schema", path, goType, s.Type, s.Format)
	case goType.Kind() == reflect.Slice:
		compare(t, path+"[]", goType.Elem(), *s.Items.Schema)
	case goType.Kind() == reflect.Map && s.AdditionalProperties != nil:
		compare(t, path+".*", goType.Elem(), *s.AdditionalProperties.Schema)
	case goType.Kind() == reflect.Map || goType.Kind() == reflect.Interface:
		if s.XPreserveUnknownFields == nil || !*s.XPreserveUnknownFields {
			t.Errorf("%s takes any fields in Go, but the schema drops them", path)
		}
	case goType.Kind() == reflect.Struct && !isTime:
		fields := jsonFields(goType)
		for name, field := range fields {
			compare(t, path+"."+name, field, s.Properties[name])
		}
		for name := range s.Properties {
			if fields[name] == nil && !slices.Contains(withoutEffect, path+"."+name) {
				t.Errorf("%s.%s is in the schema, but not in %s", path, name, goType)
			}
		}
	}
}

// jsonFields returns the fields of a struct by their names in JSON, without those of all objects.
func jsonFields(goType reflect.Type) map[string]reflect.Type {
	fields := map[string]reflect.Type{}
	for f := range goType.Fields() {
		switch name, _, _ := strings.Cut(f.Tag.Get("json"), ","); {
		case f.Type == reflect.TypeFor[metav1.TypeMeta](), f.Type == reflect.TypeFor[metav1.ObjectMeta]():
		case name == "" && f.Anonymous:
			maps.Copy(fields, jsonFields(f.Type))
		default:
			fields[name] = f.Type
		}
	}
	return fields
}
