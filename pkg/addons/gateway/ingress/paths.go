package ingress

import (
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	networkingv1 "k8s.io/api/networking/v1"

	"github.com/kelp-project/kelp/pkg/addons/gateway/routing"
)

// pathOptions are the settings for redirects, and for matching and rewriting paths.
type pathOptions struct {
	redirectHTTPS bool // if the host has TLS
	forceHTTPS    bool
	regex         bool              // paths are regular expressions
	traefik       routing.MatchType // of paths with the type ImplementationSpecific
	target        string            // replaces the path
	vhost         string            // replaces the host name
	appRoot       string
	otherWWW      bool // redirect from the name with www. to the one without, or the other way round
	aliases       []string
	redirect      *routing.Redirect
}

func (c *compiler) readPathOptions() {
	c.paths = pathOptions{
		redirectHTTPS: c.enabled("ssl-redirect", true), forceHTTPS: c.enabled("force-ssl-redirect", false),
		regex: c.enabled("use-regex", false), target: c.nginx("rewrite-target"), vhost: c.nginx("upstream-vhost"), appRoot: c.nginx("app-root"),
		otherWWW: c.enabled("from-to-www-redirect", false), aliases: c.aliases(), traefik: routing.Prefix,
	}
	switch matcher := c.traefik("router.pathmatcher"); matcher {
	case "", "PathPrefix":
	case "Path":
		c.paths.traefik = routing.Exact
	case "PathRegexp":
		c.paths.traefik = routing.RegularExpression
	default:
		c.problemf("router.pathmatcher: %q is not Path, PathPrefix or PathRegexp", matcher)
	}
	c.paths.redirect = c.redirect("permanent-redirect", http.StatusMovedPermanently)
	if temporal := c.redirect("temporal-redirect", http.StatusFound); temporal != nil {
		c.paths.redirect = temporal
	}
}

// redirect returns the redirect of an annotation, or nil.
func (c *compiler) redirect(name string, status int) *routing.Redirect {
	target, code := c.nginx(name), c.nginx(name+"-code")
	if n, err := strconv.Atoi(code); err == nil && n >= 300 && n <= 308 {
		status = n
	} else if code != "" {
		c.problemf("%s-code: %q is not the status of a redirect", name, code)
	}
	if target == "" {
		return nil
	}
	target, keepPath := strings.CutSuffix(target, "$request_uri")
	target, keepScheme := strings.CutPrefix(target, "$scheme:")
	u, err := url.Parse(target)
	if err != nil || u.Host == "" || strings.Contains(target, "$") || u.RawQuery != "" || keepPath && strings.Trim(u.Path, "/") != "" {
		c.problemf("%s: %q is not a URL without variables and query; only $request_uri at the end is supported", name, c.all[nginxPrefix+name])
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

// match returns the condition for a path, and the change of the path.
func (o pathOptions) match(p networkingv1.HTTPIngressPath) (routing.ValueMatch, routing.Rewrite, error) {
	var rewrite routing.Rewrite
	path, kind := "/"+strings.TrimPrefix(p.Path, "/"), routing.Prefix
	if p.PathType != nil && *p.PathType == networkingv1.PathTypeExact {
		kind = routing.Exact
	} else if p.PathType == nil || *p.PathType == networkingv1.PathTypeImplementationSpecific {
		kind = o.traefik
	}
	// In ingress-nginx, the target refers to groups of the path.
	if kind != routing.Exact && (o.regex || strings.Contains(o.target, "$")) {
		kind = routing.RegularExpression
	}
	m := routing.ValueMatch{Type: kind, Value: path}
	if kind == routing.RegularExpression {
		m.Value = pattern(p.Path)
		if _, err := routing.CompileExpression(m.Value, true); err != nil {
			return m, rewrite, fmt.Errorf("not a regular expression: %w", err)
		}
	}
	if o.target == "" {
		return m, rewrite, nil
	}
	if strings.Count(o.target, "$") > maxGroups {
		return m, rewrite, fmt.Errorf("rewrite-target refers to more than %d groups", maxGroups)
	}
	target := group.ReplaceAllString(o.target, "$${$1}")
	rewrite.Path = &routing.PathChange{Full: &target}
	if kind == routing.RegularExpression {
		rewrite.Path.Pattern = m.Value
	}
	return m, rewrite, nil
}

// group matches a reference of nginx to a group, which has one digit.
var group = regexp.MustCompile(`\$([0-9])`)

// pattern returns the regular expression for a path. As in ingress-nginx, it ignores case, and matches
// the beginning of a path.
func pattern(path string) string { return "(?i)^(?:" + strings.TrimPrefix(path, "^") + ").*" }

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
