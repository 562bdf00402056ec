package ingress

import (
	"maps"
	"slices"
	"strings"
)

// foreignPrefix returns the prefix of the annotations that the controller of the class ignores, or "".
func (c class) foreignPrefix() string {
	return map[string]string{nginxClass: traefikPrefix, traefikClass: nginxPrefix}[c.name]
}

// dropForeign removes the annotations that the controller of the class ignores. Those that limit access
// stay. So do all in a declared class: its Ingresses may have been written for kelp.
func (a *annotations) dropForeign(c class) {
	a.all = maps.Clone(a.all)
	var dropped, kept []string
	prefix := c.foreignPrefix()
	for _, name := range slices.Sorted(maps.Keys(a.all)) {
		lower := strings.ToLower(name)
		anyCase := c.name == traefikClass || isAboutAccess(name, a.all[name])
		if anyCase && strings.HasPrefix(name, traefikPrefix) && lower != name {
			a.all[lower] = a.all[name] // Traefik ignores the case, as in router.entryPoints
			delete(a.all, name)
		}
		switch {
		case prefix == "" || !strings.HasPrefix(name, prefix):
		case name == nginxPrefix+"whitelist-source-range" && a.all[name] == "0.0.0.0/0,::/0":
			// It admits all clients. cert-manager sets it on its solvers in each class.
		case c.declared || isAboutAccess(name, a.all[name]) || strings.HasSuffix(name, "-snippet"):
			kept = append(kept, name)
		default:
			dropped = append(dropped, name)
			delete(a.all, name)
		}
	}
	if len(dropped) > 0 {
		a.problemf("annotations that have no effect in the class %s, as with that controller: %s", c.name, strings.Join(dropped, ", "))
	}
	if len(kept) > 0 {
		a.problemf("annotations that kelp applies, although the controller %s ignores them: %s", c.name, strings.Join(kept, ", "))
	}
}

// reportUnsupported reports the annotations that were not read, and those of the controller of F5, whose class also
// has the name nginx.
func (a *annotations) reportUnsupported() {
	if names := a.unsupported(); len(names) > 0 {
		a.problemf("annotations that kelp does not support: %s", strings.Join(names, ", "))
	}
	var ignored []string
	for _, name := range slices.Sorted(maps.Keys(a.all)) {
		if prefix, _ := splitName(name); prefix == "nginx.org/" || prefix == "nginx.com/" {
			ignored = append(ignored, name)
		}
	}
	if len(ignored) > 0 {
		a.problemf("annotations of other controllers, which have no effect: %s", strings.Join(ignored, ", "))
	}
}
