package values

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"

	"github.com/kelp-project/kelp/pkg/apis"
)

// Layers merges values as Helm does: later ones replace earlier ones. The zero value is empty.
type Layers struct {
	merged     map[string]any
	unreadable []string
}

// Add adds values.
func (l *Layers) Add(values map[string]any) { l.merged = merge(l.merged, values) }

// Set adds one value, such as that for ports.web.port.
func (l *Layers) Set(path string, value any) {
	for _, key := range slices.Backward(strings.Split(path, ".")) {
		value = map[string]any{key: value}
	}
	l.Add(value.(map[string]any))
}

// Merged returns all values.
func (l *Layers) Merged() map[string]any { return l.merged }

var lineOfError = regexp.MustCompile(` line \d+`)

// AddText adds values in YAML.
func (l *Layers) AddText(origin, text string) {
	var values map[string]any
	if err := yaml.Unmarshal([]byte(text), &values); err != nil { // it can quote a secret
		l.Lack(origin + lineOfError.FindString(err.Error()) + " is not valid YAML")
		return
	}
	l.Add(values)
}

// Lack notes why some values are unknown.
func (l *Layers) Lack(why string) {
	l.unreadable = append(l.unreadable, "values that may limit access cannot be read: "+why)
}

// AddOverrides adds the values of a HelmChart or HelmChartConfig. secret returns nil for a missing one.
func (l *Layers) AddOverrides(o apis.Overrides, secret func(name string) map[string][]byte) {
	l.AddText("valuesContent", o.ValuesContent)
	l.Add(o.Values)
	for _, s := range o.ValuesSecrets {
		for _, key := range s.Keys {
			origin := fmt.Sprintf("the key %s of the Secret %s", key, s.Name)
			if text, found := secret(s.Name)[key]; found {
				l.AddText(origin, string(text))
			} else if !s.IgnoreUpdates {
				l.Lack(origin + " is missing")
			}
		}
	}
}

func merge(lower, higher map[string]any) map[string]any {
	merged := map[string]any{}
	maps.Copy(merged, lower)
	for key, value := range higher {
		if inner, ok := value.(map[string]any); ok {
			below, _ := merged[key].(map[string]any)
			value = merge(below, inner)
		}
		merged[key] = value
	}
	return merged
}
