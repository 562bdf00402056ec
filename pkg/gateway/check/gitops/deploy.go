package gitops

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"
)

// target is the namespace into which Flux or Argo CD deploys a directory.
type target struct {
	directory, namespace string
	replaces             bool // also the namespaces that objects have
}

func (o Object) isFlux() bool { return o.GroupVersionKind().Group == "kustomize.toolkit.fluxcd.io" }

// Sources returns the sources of an Application or ApplicationSet of Argo CD.
func (o Object) Sources() []any {
	if o.GroupVersionKind().Group != "argoproj.io" {
		return nil
	}
	spec := Field(o.Object, "spec")
	if o.GetKind() == "ApplicationSet" {
		spec = Field(spec, "template", "spec")
	}
	return append([]any{Field(spec, "source")}, List(spec, "sources")...)
}

func (r *reader) targets() (list []target) {
	for _, o := range r.Objects {
		var patches []any
		if o.isFlux() {
			list = append(list, target{Text(o.Object, "spec", "path"), Text(o.Object, "spec", "targetNamespace"), true})
			patches = List(o.Object, "spec", "patches")
		}
		for _, source := range o.Sources() {
			list = append(list, target{Text(source, "path"), Text(o.Object, "spec", "destination", "namespace"), false})
			list = append(list, r.generatedTargets(o, Text(source, "path"))...)
			patches = append(patches, List(source, "kustomize", "patches")...)
		}
		if text, _ := yaml.Marshal(patches); r.relevant.Match(text) { // it comes from JSON
			r.skip(o.File, fmt.Sprintf("the patches of %s %s were not applied: %s", o.GetKind(), o.GetName(), Render))
		}
	}
	return list
}

// setNamespaces applies the target with the longest directory that contains each object.
func (r *reader) setNamespaces() {
	targets := r.targets()
	for _, o := range r.Objects {
		best, root := target{}, realPath(o.root)+"/"
		for _, t := range targets {
			if t.directory = path.Clean("/" + t.directory); strings.Contains(root, t.directory+"/") && len(t.directory) > len(best.directory) {
				best = t
			}
		}
		if best.replaces && best.namespace != "" {
			o.SetNamespace(best.namespace)
		}
		o.SetNamespace(cmp.Or(o.GetNamespace(), best.namespace, metav1.NamespaceDefault))
	}
}

var variable = regexp.MustCompile(`\$?\$\{([A-Za-z_]\w*)(?::?[=-]([^}]*))?\}`)

// substitute replaces the variables of Flux. A domain that the files lack, or have only encrypted, gets
// a name below example. Other unknown variables stay.
func (r *reader) substitute() {
	known, used := r.variables()
	replace := func(text string) string {
		m := variable.FindStringSubmatch(text)
		switch name, value := strings.ToLower(m[1]), cmp.Or(known[m[1]], m[2]); {
		case strings.HasPrefix(text, "$$"):
			return text[1:]
		case value != "":
			return value
		case strings.Contains(name, "domain") || strings.Contains(name, "host"):
			return strings.ReplaceAll(name, "_", "-") + ".example"
		}
		return text
	}
	for _, o := range r.Objects {
		if used && o.GetAnnotations()["kustomize.toolkit.fluxcd.io/substitute"] != "disabled" {
			replaceIn(o.Object, replace)
		}
	}
}

// variables returns the values of all Kustomizations of Flux, and whether one of them substitutes.
func (r *reader) variables() (known map[string]string, used bool) {
	known = map[string]string{}
	add := func(from any) {
		values, _ := from.(map[string]any)
		for name, value := range values {
			if text := fmt.Sprint(value); !strings.HasPrefix(text, "ENC[") {
				known[name] = text
			}
		}
	}
	for _, o := range r.Objects {
		settings := Field(o.Object, "spec", "postBuild")
		used = used || settings != nil
		for _, from := range List(settings, "substituteFrom") {
			for _, other := range r.Objects {
				if other.GetKind() == "ConfigMap" && other.GetName() == Text(from, "name") {
					add(other.Object["data"])
				}
			}
		}
		add(Field(settings, "substitute"))
	}
	return known, used
}

func replaceIn(value any, replace func(string) string) any {
	switch value := value.(type) {
	case string:
		return variable.ReplaceAllStringFunc(value, replace)
	case map[string]any:
		for key := range value {
			value[key] = replaceIn(value[key], replace)
		}
	case []any:
		for i := range value {
			value[i] = replaceIn(value[i], replace)
		}
	}
	return value
}
