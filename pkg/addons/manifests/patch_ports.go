package manifests

import (
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// mergeNamedPorts moves each port of a patch into the port of the object that has its name. A strategic merge
// finds ports by their number, so a new number would add a second port with that name.
func mergeNamedPorts(o, change *unstructured.Unstructured) {
	spec, _ := o.Object["spec"].(map[string]any)
	changedSpec, _ := change.Object["spec"].(map[string]any)
	movePorts(spec, changedSpec)
	existing := containers(o)
	for name, changed := range containers(change) {
		movePorts(existing[name], changed)
	}
}

// movePorts does that for the spec of a Service, or for a container.
func movePorts(owner, change map[string]any) {
	ports, _ := owner["ports"].([]any)
	changes, _ := change["ports"].([]any)
	if len(changes) == 0 || slices.ContainsFunc(changes, isDirective) {
		return
	}
	var remaining []any
	for _, item := range changes {
		i := slices.IndexFunc(ports, func(port any) bool { return itemName(port) == itemName(item) })
		if i < 0 || itemName(item) == "" {
			remaining = append(remaining, item)
			continue
		}
		port, _ := ports[i].(map[string]any)
		changed, _ := item.(map[string]any)
		maps.Copy(port, changed)
		maps.DeleteFunc(port, func(_ string, value any) bool { return value == nil })
	}
	change["ports"] = remaining
	if len(remaining) == 0 {
		delete(change, "ports")
	}
}

// isDirective reports whether an item of a list in a patch says itself how it is merged.
func isDirective(item any) bool {
	fields, _ := item.(map[string]any)
	return fields["$patch"] != nil
}

func itemName(item any) string {
	fields, _ := item.(map[string]any)
	name, _ := fields["name"].(string)
	return name
}
