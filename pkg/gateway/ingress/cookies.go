package ingress

import (
	"cmp"
	"net/http"
	"strconv"
	"strings"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
	"github.com/kelp-project/kelp/pkg/gateway/traefik"
)

// defaultCookie is the name of the cookie in ingress-nginx.
const defaultCookie = "INGRESSCOOKIE"

// readAffinity reads the sticky cookie of ingress-nginx.
func (c *compiler) readAffinity() {
	affinity, name := c.nginx("affinity"), c.nginx("session-cookie-name")
	cookie := routing.Cookie{
		Path: c.nginx("session-cookie-path"), Domain: c.nginx("session-cookie-domain"), SameSite: c.sameSite(c.nginx("session-cookie-samesite")),
		MaxAge: cmp.Or(c.number("session-cookie-max-age"), c.number("session-cookie-expires")), Secure: c.enabled("session-cookie-secure", false), HTTPOnly: true,
	}
	if affinity != "cookie" {
		if affinity != "" {
			c.problemf("affinity: %q is not cookie", affinity)
		}
		return
	}
	c.base.StickyCookie = c.cookieName(name)
	if c.class.name != nginxClass {
		if cookie == (routing.Cookie{HTTPOnly: true}) {
			return
		}
		cookie.Path, cookie.SameSite = cmp.Or(cookie.Path, "/"), cmp.Or(cookie.SameSite, "Lax")
	}
	c.base.CookieAttributes = &cookie
}

// limitCookie limits the cookie of a rule to its path, as ingress-nginx does. Otherwise the Services of
// a host would overwrite each other's.
func limitCookie(rule *routing.Rule, path string) {
	if a := rule.CookieAttributes; a != nil && a.Path == "" {
		limited := *a
		if fixed, isExpression := cutExpression(path); isExpression {
			path = fixed[:strings.LastIndexByte(fixed, '/')]
		}
		limited.Path = cmp.Or(strings.TrimSuffix(path, "/"), "/")
		rule.CookieAttributes = &limited
	}
}

func (a *annotations) cookieName(name string) string {
	if name != "" && (&http.Cookie{Name: name}).Valid() != nil {
		a.problemf("%q is not the name of a cookie", name)
		name = ""
	}
	return cmp.Or(name, defaultCookie)
}

func (a *annotations) sameSite(text string) string {
	value, ok := map[string]string{"": "", "none": "None", "lax": "Lax", "strict": "Strict"}[strings.ToLower(text)]
	if !ok {
		a.problemf("SameSite of the cookie: %q is not None, Lax or Strict", text)
	}
	return value
}

// stickTo sets the cookie of Traefik for a rule that leads to a Service.
func (a *annotations) stickTo(rule *routing.Rule, service string, cookie traefik.Cookie) {
	rule.StickyCookie = a.cookieName(cmp.Or(cookie.Name, "_"+service))
	rule.CookieAttributes = &routing.Cookie{
		Path: cmp.Or(cookie.Path, "/"), Domain: cookie.Domain, SameSite: a.sameSite(cookie.SameSite), MaxAge: cookie.MaxAge, HTTPOnly: cookie.HTTPOnly, Secure: cookie.Secure,
	}
}

// readService applies Traefik's annotations of a Service to a rule.
func (c *compiler) readService(rule *routing.Rule, name string) {
	s := c.found.services[name]
	if s == nil || c.class.is(nginxClass) {
		return
	}
	own := &annotations{all: c.annotationsOf(s), known: map[string]bool{traefikPrefix + "service.serversscheme": true}}
	text := func(name string) string { return own.traefik("service.sticky.cookie" + name) }
	on := func(name string) bool { value, _ := strconv.ParseBool(text(name)); return value }
	age, _ := strconv.Atoi(text(".maxage"))
	cookie := traefik.Cookie{Name: text(".name"), Path: text(".path"), Domain: text(".domain"), SameSite: text(".samesite"), MaxAge: age, HTTPOnly: on(".httponly"), Secure: on(".secure")}
	if enabled := on(""); rule.StickyCookie == "" && c.class.name == traefikClass && (enabled || cookie != traefik.Cookie{}) {
		c.stickTo(rule, name, cookie)
	} else if rule.StickyCookie == "" && enabled {
		cookie.Name, cookie.SameSite, cookie.HTTPOnly = cmp.Or(cookie.Name, defaultCookie), cmp.Or(cookie.SameSite, "Lax"), text(".httponly") != "false"
		c.stickTo(rule, name, cookie)
	}
	if own.all[traefikPrefix+"service.passhostheader"] == "true" {
		own.traefik("service.passhostheader")
	}
	if names := own.unsupported(); len(names) > 0 {
		c.problemf("annotations of the Service %s that kelp does not support: %s", name, strings.Join(names, ", "))
	}
}
