package values

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// option is one value of the chart, or one argument or variable of Traefik.
type option struct {
	name  string // as the user wrote it
	key   string // in lower case, with entrypoints for ports
	value string // lists have commas
}

var ports = regexp.MustCompile(`^ports\.`)

func newOption(name, key, value string) option {
	return option{name, ports.ReplaceAllString(strings.ToLower(key), "entrypoints."), strings.TrimSpace(value)}
}

// optionsOf returns the options in ascending priority.
func optionsOf(values map[string]any) []option {
	rest := maps.Clone(values)
	take := func(key string) []any {
		list, ok := rest[key].([]any)
		if ok {
			delete(rest, key)
		}
		return list
	}
	first := append(variables(take("env")), arguments(take("globalArguments"))...)
	last := arguments(take("additionalArguments"))
	return slices.Concat(first, flatten("", rest), last)
}

// flatten returns the options below a path. The chart ignores empty ones.
func flatten(path string, value any) (list []option) {
	var texts []string
	switch value := value.(type) {
	case nil:
		if own := newOption(path, path, "false"); entryPointOf(own.key+".") != "" && strings.Count(path, ".") == 1 {
			return []option{own} // removes the port
		}
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(value)) {
			list = append(list, flatten(strings.TrimPrefix(path+"."+key, "."), value[key])...)
		}
	case []any:
		for _, item := range value {
			if secret, ok := item.(map[string]any); ok && secret["secretName"] != nil {
				item = secret["secretName"]
			}
			texts = append(texts, fmt.Sprint(item))
		}
	default:
		texts = []string{fmt.Sprint(value)}
	}
	if text := strings.Join(texts, ","); text != "" {
		list = append(list, newOption(path, path, text))
	}
	return list
}

// arguments reads --name=value, --name value and --name.
func arguments(items []any) (list []option) {
	for _, item := range items {
		text := strings.TrimSpace(fmt.Sprint(item))
		if !strings.HasPrefix(text, "-") && len(list) > 0 && list[len(list)-1].value == "true" {
			list[len(list)-1].value = text
			continue
		}
		name, value := text, "true"
		if i := strings.IndexAny(text, "= "); i >= 0 {
			name, value = text[:i], text[i+1:]
		}
		list = append(list, newOption(name, strings.TrimLeft(name, "-"), value))
	}
	return list
}

// variables reads those that configure Traefik. One with valueFrom gets a value that no rule accepts.
func variables(items []any) (list []option) {
	for _, item := range items {
		variable, _ := item.(map[string]any)
		name := fmt.Sprint(variable["name"])
		if key, found := strings.CutPrefix(name, "TRAEFIK_"); found {
			list = append(list, newOption(name, strings.ReplaceAll(key, "_", "."), fmt.Sprint(variable["value"])))
		}
	}
	return list
}

var standardEntryPoint = regexp.MustCompile(`^entrypoints\.(web|websecure)\.`)

// entryPointOf returns web or websecure for the key of one of their options, and else "".
func entryPointOf(key string) string {
	if m := standardEntryPoint.FindStringSubmatch(key); m != nil {
		return m[1]
	}
	return ""
}
