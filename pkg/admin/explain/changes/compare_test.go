package changes

import (
	"reflect"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"
)

func TestDifferencesHaveTheirPathsAndOnlyHarmlessValues(t *testing.T) {
	for _, c := range []struct{ old, new, want string }{
		{`env: [{name: A, value: x}, {name: B, value: y}]`, `env: [{name: B, value: y}]`, "removed .env[A]"},
		{`env: [{name: A, value: x}]`, `env: [{name: A, value: y}]`, "changed .env[A].value"},
		{`env: [{name: A, value: x}]`, `env: [{name: B, value: x}]`, "changed .env[A].name"},
		{`env: [{name: A}, {name: B}]`, `env: [{name: B}, {name: A}]`, "changed .env"},
		{`args: [a, b]`, `args: [a, c]`, "changed .args[1]"},
		{`args: [a, b]`, `args: [a]`, "changed .args"},
		{`ports: [{containerPort: 80}]`, `ports: [{containerPort: 81}]`, "changed .ports[0].containerPort from 80 to 81"},
		{`resources: {limits: {memory: 1Gi}}`, `resources: {}`, "removed .resources.limits.memory (was 1Gi)"},
		{`livenessProbe: {httpGet: {path: "/a?key=x"}}`, `livenessProbe: {httpGet: {path: "/b?key=y"}}`, "changed .livenessProbe.httpGet.path from /a to /b"},
		{`livenessProbe: {httpGet: {path: "/a?key=x"}}`, `livenessProbe: {httpGet: {path: "/a?key=y"}}`, "changed .livenessProbe.httpGet.path"},
		{`tty: false`, `livenessProbe: {exec: {command: [a]}, periodSeconds: 1}`, "added .livenessProbe"},
		{`volumeMounts: [{name: d, mountPath: /a}]`, `volumeMounts: [{name: d, mountPath: /b}]`, "changed .volumeMounts[d].mountPath from /a to /b"},
	} {
		var old, new corev1.PodTemplateSpec
		for text, into := range map[string]*corev1.PodTemplateSpec{c.old: &old, c.new: &new} {
			if err := yaml.UnmarshalStrict([]byte("spec: {containers: [{name: c, "+text+"}]}"), into); err != nil {
				t.Fatal(err)
			}
		}
		got := strings.ReplaceAll(describeDifferences(compareTemplates(&old, &new), inDoctor), "spec.containers[c]", "")
		if got != c.want {
			t.Errorf("from %s to %s: got %q, want %q", c.old, c.new, got, c.want)
		}
	}
}

// fill gives each pointer and list of a value one item, and calls visit with each text, number and boolean.
func fill(v reflect.Value, path string, visit func(string, reflect.Value)) {
	switch v.Kind() {
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(v.Elem(), path, visit)
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(v.Index(0), path, visit)
	case reflect.Struct:
		for i := range v.NumField() {
			tag, isInJSON := v.Type().Field(i).Tag.Lookup("json")
			name, _, _ := strings.Cut(tag, ",")
			if isInJSON && name != "metadata" {
				fill(v.Field(i), strings.TrimSuffix(path+"."+name, "."), visit)
			}
		}
	case reflect.String, reflect.Bool, reflect.Int32, reflect.Int64:
		visit(path, v)
	}
}

func TestEachFieldOfAPodIsNamedWithoutItsValue(t *testing.T) {
	var changed corev1.PodTemplateSpec
	fields := map[string]reflect.Value{}
	fill(reflect.ValueOf(&changed.Spec).Elem(), "spec", func(path string, v reflect.Value) { fields[path] = v })
	if len(fields) < 500 {
		t.Fatalf("found only %d fields", len(fields))
	}
	original := changed.DeepCopy()
	mayShow := []string{"ontainers.image", ".resources.", ".ports.", ".volumeMounts.", "Probe.httpGet.path", "volumes.name", "claimName", "configMap.name", "secretName", "hostPath.path"}
	for path, v := range fields {
		switch v.Kind() {
		case reflect.String:
			v.SetString("tangerine")
		case reflect.Bool:
			v.SetBool(true)
		default:
			v.SetInt(7)
		}
		list := compareTemplates(original, &changed)
		v.SetZero()
		if len(list) != 1 || strings.ReplaceAll(list[0].path, "[0]", "") != path {
			t.Errorf("%s: got %v", path, list)
			continue
		}
		isPublic := false
		for _, part := range mayShow {
			isPublic = isPublic || strings.Contains(path, part)
		}
		shown := list[0].describe(inDoctor)
		if strings.Contains(shown, "tangerine") && !isPublic {
			t.Errorf("the doctor shows a value: %s", shown)
		}
		if alert := list[0].describe(inAlert); strings.Contains(alert, "tangerine") && !strings.HasSuffix(path, "ontainers.image") {
			t.Errorf("an alert shows a value: %s", alert)
		}
	}
}
