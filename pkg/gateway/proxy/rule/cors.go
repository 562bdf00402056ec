package rule

import (
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// cors is a compiled routing.CORS.
type cors struct {
	*routing.CORS
	methods, headers, expose string
	anyMethod, anyHeader     bool
}

func newCORS(c *routing.CORS) *cors {
	return &cors{
		CORS: c, methods: strings.Join(c.AllowMethods, ", "), headers: strings.Join(c.AllowHeaders, ", "), expose: strings.Join(c.ExposeHeaders, ", "),
		anyMethod: slices.Contains(c.AllowMethods, "*"), anyHeader: slices.Contains(c.AllowHeaders, "*"),
	}
}

// isPreflight reports whether a browser asks for the permission to send a request.
func isPreflight(r *http.Request) bool {
	return r.Method == http.MethodOptions && r.Header.Get("Origin") != "" && r.Header.Get("Access-Control-Request-Method") != ""
}

// preflight answers such a request. Without the headers, the browser does not send the other one.
func (c *cors) preflight(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	h.Add("Vary", "Origin, Access-Control-Request-Method, Access-Control-Request-Headers")
	if c.allow(h, r.Header.Get("Origin")) {
		// Browsers do not accept * in requests with credentials, so these get what they asked for.
		setUnlessEmpty(h, "Access-Control-Allow-Methods", choose(c.anyMethod, r.Header.Get("Access-Control-Request-Method"), c.methods))
		setUnlessEmpty(h, "Access-Control-Allow-Headers", choose(c.anyHeader, strings.Join(r.Header.Values("Access-Control-Request-Headers"), ", "), c.headers))
		if c.MaxAge > 0 {
			h.Set("Access-Control-Max-Age", strconv.Itoa(int(c.MaxAge)))
		}
	}
	w.WriteHeader(http.StatusNoContent)
}

// step answers preflight requests, and allows origins to read other responses.
func (c *cors) step(x *exchange) bool {
	if isPreflight(x.r) {
		c.preflight(x.w, x.r)
		return false
	}
	origin := x.r.Header.Get("Origin")
	x.onResponse(func(h http.Header, _ int) {
		if c.allow(h, origin) {
			h.Add("Vary", "Origin")
		}
	})
	return true
}

// allow sets the headers that allow an origin to read the response, and reports whether it may.
func (c *cors) allow(h http.Header, origin string) bool {
	if origin == "" || !slices.ContainsFunc(c.AllowOrigins, func(pattern string) bool { return matchesOrigin(pattern, origin) && c.fits(pattern, origin) }) {
		return false
	}
	if !c.AllowCredentials && slices.Contains(c.AllowOrigins, "*") {
		origin = "*"
	}
	h.Set("Access-Control-Allow-Origin", origin)
	if c.AllowCredentials {
		h.Set("Access-Control-Allow-Credentials", "true")
	}
	setUnlessEmpty(h, "Access-Control-Expose-Headers", c.expose)
	return true
}

// fits reports whether the wildcard of a pattern may stand for as many labels as an origin needs.
func (c *cors) fits(pattern, origin string) bool {
	return !c.OneLabel || pattern == "*" || strings.Count(pattern, ".") == strings.Count(origin, ".")
}

// matchesOrigin reports whether an origin matches a pattern, such as https://*.example.com. The
// wildcard stands for one or more labels of the host name.
func matchesOrigin(pattern, origin string) bool {
	if pattern == "*" {
		return true
	}
	before, after, wildcard := strings.Cut(pattern, "*")
	if !wildcard {
		return strings.EqualFold(pattern, origin)
	}
	if len(origin) <= len(before)+len(after) || !strings.EqualFold(origin[:len(before)], before) || !strings.EqualFold(origin[len(origin)-len(after):], after) {
		return false
	}
	return !strings.ContainsAny(origin[len(before):len(origin)-len(after)], "/:")
}

func choose(condition bool, yes, no string) string {
	if condition {
		return yes
	}
	return no
}

func setUnlessEmpty(h http.Header, name, value string) {
	if value != "" {
		h.Set(name, value)
	}
}
