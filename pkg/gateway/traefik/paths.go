package traefik

import (
	"errors"
	"regexp"
	"strings"

	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// literal returns a replacement without groups.
func literal(text string) string { return string(routing.Literal(text)) }

func replace(pattern, replacement string) routing.Step {
	return routing.Step{ReplacePath: &routing.ReplacePath{Pattern: pattern, Replacement: replacement}}
}

// note sets a header for the backend if the path matches.
func note(pattern, header string, value routing.Template) routing.Step {
	return routing.Step{When: &routing.Condition{Subject: "${uri}", Pattern: pattern}, RequestHeaders: []routing.HeaderEdit{{Name: header, Value: value}}}
}

type addPrefix struct {
	Prefix string `json:"prefix"`
}

func (o *addPrefix) addTo(c *chain) error { return c.step(nil, replace("^", literal(o.Prefix))) }

type stripPrefix struct {
	Prefixes   []string `json:"prefixes"`
	ForceSlash bool     `json:"forceSlash"` // a path always begins with a slash
}

func (o *stripPrefix) addTo(c *chain) error {
	var patterns []string
	for _, p := range o.Prefixes {
		patterns = append(patterns, regexp.QuoteMeta(p))
	}
	return (&stripPrefixRegex{patterns}).addTo(c)
}

type stripPrefixRegex struct {
	Regex []string `json:"regex"`
}

func (o *stripPrefixRegex) addTo(c *chain) error {
	pattern := "^(?:" + strings.Join(o.Regex, "|") + ")"
	return c.step([]string{pattern}, note(pattern, "X-Forwarded-Prefix", "${0}"), replace(pattern, ""))
}

type replacePath struct {
	Path string `json:"path"`
}

func (o *replacePath) addTo(c *chain) error {
	return (&replacePathRegex{"^.*", literal(o.Path)}).addTo(c)
}

type replacePathRegex struct {
	Regex       string `json:"regex"`
	Replacement string `json:"replacement"`
}

func (o *replacePathRegex) addTo(c *chain) error {
	pattern := strings.TrimSpace(o.Regex)
	return c.step([]string{pattern}, note(pattern, "X-Replaced-Path", "${uri}"), replace(pattern, strings.TrimSpace(o.Replacement)))
}

type redirectScheme struct {
	Scheme    string             `json:"scheme"`
	Port      intstr.IntOrString `json:"port"`
	Permanent bool               `json:"permanent"`
}

func (o *redirectScheme) addTo(c *chain) error {
	if o.Scheme == "" {
		return errors.New("redirectScheme has no scheme")
	}
	port := ":" + o.Port.String()
	if port == ":" || port == ":0" || o.Scheme+port == "http:80" || o.Scheme+port == "https:443" {
		port = ""
	}
	return (&redirectRegex{`^https?://(\[[^\]]*\]|[^/:]*)(?::\d+)?`, literal(o.Scheme) + "://${1}" + literal(port), o.Permanent}).addTo(c)
}

type redirectRegex struct {
	Regex       string `json:"regex"`
	Replacement string `json:"replacement"`
	Permanent   bool   `json:"permanent"`
}

func (o *redirectRegex) addTo(c *chain) error {
	return c.step([]string{o.Regex}, routing.Step{RedirectURL: &routing.RedirectURL{Pattern: o.Regex, Replacement: o.Replacement, Permanent: o.Permanent}})
}
