package ingress

import (
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/net/http/httpguts"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// Defaults of ingress-nginx.
const corsMaxAge = 1728000

var (
	corsMethods = []string{"GET", "PUT", "POST", "DELETE", "PATCH", "OPTIONS"}
	corsHeaders = []string{"DNT", "Keep-Alive", "User-Agent", "X-Requested-With", "If-Modified-Since", "Cache-Control", "Content-Type", "Range", "Authorization"}
)

// corsOrigin is corsOriginRegex of ingress-nginx.
var corsOrigin = regexp.MustCompile(`^([a-z]+://(\*\.)?[A-Za-z0-9.-]*(:\d+)?|\*|null)$`)

// traffic reads limits, headers and cookies.
func (c *compiler) traffic() {
	c.base.MaxBodySize = c.bytes("proxy-body-size")
	c.base.ConnectTimeout = c.seconds("proxy-connect-timeout")
	c.base.IdleTimeout = max(c.seconds("proxy-read-timeout"), c.seconds("proxy-send-timeout"))
	c.readAffinity()
	if prefix := c.plain("x-forwarded-prefix"); prefix != "" && c.class.name == nginxClass && c.nginx("rewrite-target") == "" {
		c.problemf("x-forwarded-prefix has no effect without rewrite-target, as in ingress-nginx")
	} else if prefix != "" {
		c.filter(routing.Filter{RequestHeaders: &routing.HeaderChange{Set: []routing.Header{{Name: "X-Forwarded-Prefix", Value: prefix}}}})
	}
	if headers := c.responseHeaders(); len(headers) > 0 {
		c.filter(routing.Filter{ResponseHeaders: &routing.HeaderChange{Set: headers}})
	}
	if cors := c.cors(); cors != nil {
		c.filter(routing.Filter{CORS: cors})
	}
}

// plain returns the value of an annotation that becomes a header, if it has no variables of nginx.
func (c *compiler) plain(name string) string {
	value := c.nginx(name)
	if strings.Contains(value, "$") || !httpguts.ValidHeaderFieldValue(value) {
		c.problemf("%s: %q has a variable or an invalid character", name, value)
		return ""
	}
	return value
}

func (c *compiler) filter(f routing.Filter) { c.base.Filters = append(c.base.Filters, f) }

// cors returns the settings for requests from other origins, or nil.
func (c *compiler) cors() *routing.CORS {
	enabled, credentials := c.enabled("enable-cors", false), c.enabled("cors-allow-credentials", true)
	cors := &routing.CORS{
		AllowOrigins: c.list("cors-allow-origin"), AllowMethods: c.list("cors-allow-methods"), AllowHeaders: c.list("cors-allow-headers"),
		ExposeHeaders: c.list("cors-expose-headers"), MaxAge: corsMaxAge, OneLabel: c.class.name == nginxClass,
	}
	if text := c.nginx("cors-max-age"); text != "" {
		age, err := strconv.ParseInt(text, 10, 32)
		if err != nil {
			c.problemf("cors-max-age: %q is not a number of seconds", text)
		}
		cors.MaxAge = int32(age)
	}
	if !enabled {
		return nil
	}
	for _, origin := range cors.AllowOrigins {
		if !corsOrigin.MatchString(origin) {
			c.problemf("cors-allow-origin: %q is not an origin such as https://example.com, without a path or variables", origin)
		}
	}
	if len(cors.AllowOrigins) == 0 {
		cors.AllowOrigins = []string{"*"}
	}
	if len(cors.AllowMethods) == 0 {
		cors.AllowMethods = corsMethods
	}
	if len(cors.AllowHeaders) == 0 {
		cors.AllowHeaders = corsHeaders
	}
	// Browsers reject credentials with the origin *. They must not get the name of any origin instead.
	cors.AllowCredentials = credentials && !slices.Contains(cors.AllowOrigins, "*")
	return cors
}

// responseHeaders returns the headers in the ConfigMap that an annotation names.
func (c *compiler) responseHeaders() []routing.Header {
	reference := c.nginx(customHeaders)
	if reference == "" {
		return nil
	}
	name := localName(c.in, reference)
	config := c.found.configMaps[name]
	if config == nil {
		c.problemf("%s: %q is not a ConfigMap in the namespace of the Ingress", customHeaders, reference)
		return nil
	}
	var headers []routing.Header
	for _, header := range slices.Sorted(maps.Keys(config.Data)) {
		value := config.Data[header]
		if !routing.CanSetHeader(header, value) {
			c.problemf("%s: ConfigMap %s has the invalid header %q", customHeaders, name, header)
			continue
		}
		headers = append(headers, routing.Header{Name: header, Value: value})
	}
	return headers
}
