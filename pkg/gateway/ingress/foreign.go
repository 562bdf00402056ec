package ingress

import (
	"maps"
	"regexp"
	"slices"
	"strings"
)

// aboutAccess matches the annotations that can limit access.
var aboutAccess = regexp.MustCompile(`/(auth-.*|(white|allow|deny)list-source-range|satisfy|.*-snippets?|basic-auth-secret|jwt-.*|policies|router\.middlewares|router\.tls\.options)$`)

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
		anyCase := c.name == traefikClass || aboutAccess.MatchString(lower)
		if anyCase && strings.HasPrefix(name, traefikPrefix) && lower != name {
			a.all[lower] = a.all[name] // Traefik ignores the case, as in router.entryPoints
			delete(a.all, name)
		}
		switch {
		case prefix == "" || !strings.HasPrefix(name, prefix):
		case name == nginxPrefix+"whitelist-source-range" && a.all[name] == "0.0.0.0/0,::/0":
			// It admits all clients. cert-manager sets it on its solvers in each class.
		case c.declared || aboutAccess.MatchString(name):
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

var (
	// misspelledCheck matches what was meant to be router.middlewares or router.tls.options.
	misspelledCheck = regexp.MustCompile(`^` + regexp.QuoteMeta(traefikPrefix) + `.*(middleware|tls\.option)`)
	// blockingRule matches a configuration of ModSecurity with a rule of its own that rejects requests.
	blockingRule = regexp.MustCompile(`(?is)SecRuleEngine\s+On\b.*\bSecRule\s.*\b(deny|drop|block)\b`)
)

// reportUnsupported reports the annotations that were not read. Traefik does not serve an Ingress with
// an annotation of a router that it does not know, so a typing error opens no site there.
func (a *annotations) reportUnsupported(c class) {
	names := a.unsupported()
	if len(names) > 0 {
		a.problemf("annotations that kelp does not support: %s", strings.Join(names, ", "))
	}
	for _, name := range names {
		if c.is(traefikClass) && misspelledCheck.MatchString(name) || c.is(nginxClass) && name == nginxPrefix+"modsecurity-snippet" && blockingRule.MatchString(a.all[name]) {
			a.rejectf("%s may limit access and is not supported", name)
		}
	}
}

// reportOthers reports the annotations of the controller of F5, whose class also has the name nginx, and
// limits of access with a prefix that ingress-nginx and Traefik no longer read.
func (a *annotations) reportOthers(c class) {
	var ignored []string
	for _, name := range slices.Sorted(maps.Keys(a.all)) {
		prefix, _, _ := strings.Cut(name, "/")
		switch f5 := prefix == "nginx.org" || prefix == "nginx.com"; {
		case f5 && c.is(nginxClass) && aboutAccess.MatchString(name):
			a.rejectf("%s may limit access and is not supported", name)
		case f5 || prefix == "ingress.kubernetes.io" && aboutAccess.MatchString(name):
			ignored = append(ignored, name)
		}
	}
	if len(ignored) > 0 {
		a.problemf("annotations of other controllers, which have no effect: %s", strings.Join(ignored, ", "))
	}
}
