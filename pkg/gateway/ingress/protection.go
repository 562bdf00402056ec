package ingress

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// accessCheck is a check that kelp can apply, with the keys of its annotations.
type accessCheck struct {
	prefix string
	// main are the keys of which one must have a value. Then kelp applies the check, or closes the site.
	main []string
	// parts matches the further keys that limit access, and tuning those that only modify the check.
	parts, tuning *regexp.Regexp
}

func keysLike(pattern string) *regexp.Regexp { return regexp.MustCompile(`^(` + pattern + `)$`) }

var accessChecks = []accessCheck{
	{prefix: nginxPrefix, main: []string{authSecret, "auth-type"}, tuning: keysLike(`auth-(secret-type|realm)`)},
	{
		prefix: nginxPrefix, main: []string{"auth-url"}, parts: keysLike(`auth-snippet`),
		tuning: keysLike(`auth-(method|signin(-redirect-param)?|response-headers|request-redirect|proxy-set-headers|cache-(key|duration)|always-set-cookie)`),
	},
	{
		prefix: nginxPrefix, main: []string{clientCASecret}, parts: keysLike(`auth-tls-verify-client`),
		tuning: keysLike(`auth-tls-(verify-depth|error-page|pass-certificate-to-upstream)`),
	},
	{prefix: nginxPrefix, main: []string{"auth-tls-match-cn"}},
	{prefix: nginxPrefix, main: []string{"allowlist-source-range", "whitelist-source-range"}},
	{prefix: nginxPrefix, main: []string{"denylist-source-range"}},
	{prefix: traefikPrefix, main: []string{"router.middlewares"}},
	{prefix: traefikPrefix, main: []string{"router.tls.options"}},
}

// closeUnprotected closes the site for each annotation that is about access, unless kelp has turned it into a
// check. The rule is the same in all classes.
func (c *compiler) closeUnprotected(all map[string]string) {
	if c.isSolver() {
		return
	}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if !asksForProtection(name, all[name]) {
			continue
		}
		if why := c.whyNoCheck(name, all); why != "" {
			c.closef("%s %s", name, why)
		}
	}
}

func asksForProtection(name, value string) bool {
	return isAboutAccess(name, value) && !switchesOff(name, value) && !isHarmless(name, value)
}

// checkService returns an error if the Service of an Ingress asks for protection. Several controllers read
// such annotations on a Service, but kelp does not. closeUnprotected judges an annotation that is also on the Ingress.
func (c *compiler) checkService(s *corev1.Service) error {
	if c.route.Kind != ingressKind || c.isSolver() {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(s.Annotations)) {
		value := s.Annotations[name]
		ofIngress, found := c.in.Annotations[name]
		isOnIngress := found && ofIngress == value
		if asksForProtection(name, value) && !isOnIngress {
			err := fmt.Errorf("%s of the Service %s may limit access and is not supported there: remove it, and protect the site with an annotation of the Ingress", name, s.Name)
			c.closures = append(c.closures, closure{reason: err.Error()})
			return err
		}
	}
	return nil
}

// isSolver reports whether the object only answers an ACME server. It gets the annotations of a template, and must be
// open to all clients.
func (c *compiler) isSolver() bool {
	return c.route.Kind == ingressKind && len(c.in.Spec.Rules) > 0 && onlyChallenges(c.in)
}

// closure says why requests get the status 503 for lack of a protection that the site asks for.
type closure struct {
	reason     string // the end of its problem
	annotation string // "" if the reason names it
}

// closef is rejectf for protection that the site asks for, and that kelp cannot give.
func (c *compiler) closef(format string, args ...any) {
	c.rejectf(format, args...)
	c.closures = append(c.closures, closure{reason: fmt.Sprintf(format, args...)})
}

// whyNoCheck returns why an annotation about access does not protect the site, or "" if it does.
func (c *compiler) whyNoCheck(name string, all map[string]string) string {
	prefix, key := splitName(name)
	switch {
	case strings.HasPrefix(key, "auth-tls-") && strings.TrimSpace(all[prefix+"auth-tls-verify-client"]) == "off":
		return ""
	case (name == nginxPrefix+serverSnippet || name == nginxPrefix+"configuration-snippet") && c.hasValue(name):
		return "" // readSnippets judges each directive
	case key == "satisfy" && slices.ContainsFunc(accessChecks, c.applies), key == "satisfy" && c.hasSnippet():
		return "" // a request must pass all checks, which is never less than the annotation asks for
	case name == nginxPrefix+"auth-tls-match-cn" && !c.hasValue(nginxPrefix+clientCASecret):
		return "has no effect without " + clientCASecret + ": add that annotation, or remove this one"
	}
	for _, check := range accessChecks {
		tunes := check.tuning != nil && check.tuning.MatchString(key)
		limits := slices.Contains(check.main, key) || check.parts != nil && check.parts.MatchString(key)
		// Charts repeat an annotation with the prefixes of several controllers.
		own, hasOwn := c.all[check.prefix+key]
		isRead := hasOwn && own == all[name]
		switch {
		case !tunes && !(limits && isRead):
		case c.applies(check):
			return ""
		case slices.Contains(check.main, key):
			return "is empty: give it a value, or remove it"
		default:
			return "has no effect without " + check.main[0] + ": add that annotation, or remove this one"
		}
	}
	return "may limit access and is not supported: correct or remove it"
}

func (c *compiler) applies(check accessCheck) bool {
	return slices.ContainsFunc(check.main, func(key string) bool { return c.hasValue(check.prefix + key) })
}

func (c *compiler) hasSnippet() bool {
	return c.hasValue(nginxPrefix+serverSnippet) || c.hasValue(nginxPrefix+"configuration-snippet")
}

// hasValue is false for a list without items, as a template writes it from variables that are not set.
func (c *compiler) hasValue(name string) bool {
	return strings.TrimSpace(strings.ReplaceAll(c.all[name], ",", "")) != ""
}
