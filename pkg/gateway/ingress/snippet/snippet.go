package snippet

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// Scope is what a snippet, or a location in it, does with requests. The fields are in the order in which
// nginx applies them.
type Scope struct {
	Response []routing.Step // change the headers of responses
	Rewrite  []routing.Step // answer requests, or change their paths
	Access   []Access
	Request  []routing.Step // change the headers for the backend
	// FromAuth lists the headers of the authentication service that Request needs.
	FromAuth []string
	// Closed is why all requests must be rejected, or nil.
	Closed error
}

// Access allows or denies an address, a CIDR or "all". The first one that matches applies.
type Access struct {
	Allow  bool
	Source string
}

// Options describe the Ingress of a snippet.
type Options struct {
	// OnePath is set if it has only the path /, so a rewritten path cannot lead to another one.
	OnePath bool
}

// Snippet is a translated snippet.
type Snippet struct {
	Scope
	Locations []Location
	Problems  []string

	options   Options
	variables map[string]string // headers of the authentication service, by variable
}

var (
	// limitsAccess matches the directives that can reject a request.
	limitsAccess = regexp.MustCompile(`^(allow|deny|return|auth_\w+|satisfy|limit_except|internal|secure_link\w*|(access|rewrite|content)_by_\w+|ssl_verify_client|include)$`)
	// withoutEffect matches directives about buffers, logs and WebSockets, which the gateway does not need.
	withoutEffect = regexp.MustCompile(`^(access_log|error_log|log_not_found|server_tokens|proxy_http_version|proxy_(request_)?buffering|proxy_buffer_size|proxy_buffers|` +
		`proxy_busy_buffers_size|proxy_cache_bypass|client_body_buffer_size|large_client_header_buffers|client_header_buffer_size|underscores_in_headers)$`)

	errUnknown = errors.New("it is not supported")
)

// Translate translates a snippet.
func Translate(text string, options Options) *Snippet {
	s := &Snippet{options: options, variables: map[string]string{}}
	list, err := parse(text)
	switch {
	case err == nil:
		s.translate(list, &s.Scope, nil)
	case slices.ContainsFunc(regexp.MustCompile(`\w+`).FindAllString(text, -1), limitsAccess.MatchString):
		s.Closed = fmt.Errorf("it is invalid and may limit access: %w", err)
	default:
		s.Problems = append(s.Problems, "it is invalid: "+err.Error())
	}
	return s
}

// translate adds directives to a scope. When is the condition of the block, or nil.
func (s *Snippet) translate(list []directive, into *Scope, when *routing.Condition) {
	for _, d := range list {
		switch err := s.directive(d, into, when); {
		case err == nil:
		case d.limitsAccess() || d.redirects(when != nil):
			into.Closed = cmp.Or(into.Closed, fmt.Errorf("%s may limit access: %w", d.name, err))
		default:
			s.Problems = append(s.Problems, fmt.Sprintf("%s has no effect: %s", d.name, err))
		}
	}
}

func (d directive) limitsAccess() bool {
	harmless := d.name == "auth_request_set" || slices.Equal(d.args, []string{"off"})
	return limitsAccess.MatchString(d.name) && !harmless || slices.ContainsFunc(d.block, directive.limitsAccess)
}

// redirects reports whether the directive is, or contains, a rewrite that redirects under a condition, such as to a login.
func (d directive) redirects(conditional bool) bool {
	if d.name == "rewrite" && len(d.args) >= 2 {
		return conditional && isRedirect(d.args[1], d.args[len(d.args)-1])
	}
	return slices.ContainsFunc(d.block, func(inner directive) bool { return inner.redirects(conditional || d.name == "if") })
}

func (s *Snippet) directive(d directive, into *Scope, when *routing.Condition) error {
	switch d.name {
	case "location":
		if into == &s.Scope && when == nil {
			return s.location(d)
		}
	case "if":
		if when == nil {
			condition, err := conditionOf(d.args)
			if err == nil {
				s.translate(d.block, into, condition)
			}
			return err
		}
	case "allow", "deny":
		if len(d.args) == 1 && when == nil {
			into.Access = append(into.Access, Access{d.name == "allow", d.args[0]})
			return nil
		}
	case "internal":
		return respond([]string{"404"}, into, when)
	case "return":
		return respond(d.args, into, when)
	case "rewrite":
		return s.rewrite(d.args, into, when)
	case "auth_request_set":
		if len(d.args) == 2 && strings.HasPrefix(d.args[1], "$upstream_http_") {
			s.variables[d.args[0]] = strings.ReplaceAll(strings.TrimPrefix(d.args[1], "$upstream_http_"), "_", "-")
			return nil
		}
	default:
		if !withoutEffect.MatchString(d.name) {
			return s.headers(d, into, when)
		}
		return nil
	}
	return errUnknown
}
