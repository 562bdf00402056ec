package ingress

import (
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	networkingv1 "k8s.io/api/networking/v1"

	"github.com/kelp-project/kelp/pkg/gateway/ingress/snippet"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// pathOptions are the settings for redirects, and for matching and rewriting paths.
type pathOptions struct {
	redirectHTTPS bool // if the host has TLS
	forceHTTPS    bool
	regex         bool   // paths are regular expressions
	matcher       string // of Traefik, for paths with the type ImplementationSpecific
	priority      int64
	target        string // replaces the path
	vhost         string // replaces the host name
	appRoot       string
	otherWWW      bool // redirect from the name with www. to the one without, or the other way round
	aliases       []string
	// redirect answers all requests. Outside the class nginx, the filter takes its place if there is one.
	redirect *routing.Step
	filter   *routing.Redirect
}

func (c *compiler) readPathOptions() {
	c.paths = pathOptions{
		redirectHTTPS: c.enabled("ssl-redirect", c.class.name != traefikClass), forceHTTPS: c.enabled("force-ssl-redirect", false),
		regex: c.enabled("use-regex", false), target: c.nginx("rewrite-target"), vhost: c.plain("upstream-vhost"), appRoot: c.plain("app-root"),
		otherWWW: c.enabled("from-to-www-redirect", false), aliases: c.aliases(), matcher: c.traefik("router.pathmatcher"),
	}
	if root := c.paths.appRoot; root != "" && !strings.HasPrefix(root, "/") {
		if c.problemf("app-root: %q does not begin with a slash", root); c.class.name == nginxClass {
			c.paths.appRoot = ""
		}
	}
	// In ingress-nginx, one path that is rewritten makes all of them regular expressions.
	rewrites := slices.ContainsFunc(c.in.Spec.Rules, func(r networkingv1.IngressRule) bool {
		return r.HTTP != nil && slices.ContainsFunc(r.HTTP.Paths, c.paths.rewrites)
	})
	c.paths.regex = c.paths.regex || strings.Contains(c.paths.target, "$") || rewrites && c.class.name == nginxClass
	if !slices.Contains([]string{"", "Path", "PathPrefix", "PathRegexp"}, c.paths.matcher) {
		c.problemf("router.pathmatcher: %q is not Path, PathPrefix or PathRegexp", c.paths.matcher)
	}
	c.readPriority()
	c.readRedirect("permanent-redirect", http.StatusMovedPermanently)
	c.readRedirect("temporal-redirect", http.StatusFound)
}

func (c *compiler) readPriority() {
	text := c.traefik("router.priority")
	if text == "" {
		return
	}
	if c.class.name != traefikClass {
		c.problemf("router.priority orders the paths of Ingresses only in the class traefik")
	}
	priority, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		c.problemf("router.priority: %q is not a number", text)
	}
	c.paths.priority = priority
}

// readRedirect reads an annotation that redirects all requests.
func (c *compiler) readRedirect(name string, status int) {
	target, code := c.nginx(name), c.nginx(name+"-code")
	if n, err := strconv.Atoi(code); err == nil && n >= 300 && n <= 308 {
		status = n
	} else if code != "" {
		c.problemf("%s-code: %q is not the status of a redirect", name, code)
	}
	if target == "" {
		return
	}
	location, err := routing.ParseTemplate(target)
	if err != nil || !snippet.IsURL(target) {
		c.problemf("%s: %q is not a URL, or has a variable that is not supported", name, target)
		return
	}
	c.paths.filter = simpleRedirect(target, status)
	c.paths.redirect = &routing.Step{Optional: c.paths.filter != nil, Respond: &routing.Response{Status: status, Location: location}}
}

// simpleRedirect returns the filter for a target without a query and with few variables, or nil. Unlike
// nginx, it keeps the query of the request.
func simpleRedirect(target string, status int) *routing.Redirect {
	target, keepPath := strings.CutSuffix(target, "$request_uri")
	target, keepScheme := strings.CutPrefix(target, "$scheme:")
	u, err := url.Parse(target)
	if err != nil || u.Host == "" || strings.Contains(target, "$") || u.RawQuery != "" || keepPath && strings.Trim(u.Path, "/") != "" {
		return nil
	}
	r := &routing.Redirect{Hostname: u.Hostname(), Status: status}
	if !keepScheme {
		r.Scheme = u.Scheme
	}
	if port, err := strconv.ParseUint(u.Port(), 10, 16); err == nil {
		r.Port = int32(port)
	}
	if !keepPath {
		path := "/" + strings.TrimPrefix(u.Path, "/")
		r.Path = &routing.PathChange{Full: &path}
	}
	return r
}

// addOtherWWW redirects requests for the host with www. to the one without, or the other way round.
func (c *compiler) addOtherWWW(host string) {
	other, hasWWW := strings.CutPrefix(host, "www.")
	if !hasWWW {
		other = "www." + host
	}
	isHost := func(r networkingv1.IngressRule) bool { return r.Host == other }
	if !c.paths.otherWWW || host == "" || strings.HasPrefix(host, "*") || slices.ContainsFunc(c.in.Spec.Rules, isHost) {
		return
	}
	c.hosts[other] = true
	c.route.Rules = append(c.route.Rules, routing.Rule{
		Hostnames: []string{other}, Filters: []routing.Filter{{Redirect: &routing.Redirect{Hostname: host, Status: http.StatusPermanentRedirect}}},
	})
}
