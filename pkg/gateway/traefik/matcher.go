package traefik

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// term is a condition of a rule. Host or path is a simpler form of it, if there is one.
type term struct {
	routing.RequestCondition
	host string
	path *routing.ValueMatch
}

// matcher returns the terms of which one must be true. Traefik 2 accepts several values.
func matcher(name string, values []string) ([]term, error) {
	kind, key := strings.ToLower(name), ""
	switch kind {
	case "header", "headers", "headerregexp", "headersregexp":
		if len(values) != 2 {
			return nil, errors.New("expected a name and a value")
		}
		key, values = values[0], values[1:]
	case "query", "queryregexp":
		if len(values) == 1 {
			name, value, _ := strings.Cut(values[0], "=")
			values = []string{name, value}
		}
		if key, values = values[0], values[1:]; len(values) > 1 || strings.Contains(key, "=") {
			return nil, errors.New("expected a name and a value")
		}
	}
	var terms []term
	for _, value := range values {
		t, err := termOf(kind, value)
		if _, invalid := routing.CompileExpression(t.Pattern, false); cmp.Or(err, invalid) != nil {
			return nil, cmp.Or(err, invalid)
		}
		if t.path != nil && t.path.Type == routing.RegularExpression {
			if _, err := routing.CompileExpression(t.path.Value, true); err != nil {
				return nil, err
			}
		}
		t.Name = key
		terms = append(terms, t)
	}
	return terms, nil
}

func termOf(kind, value string) (t term, err error) {
	exactly := "^" + regexp.QuoteMeta(value) + "$"
	switch kind {
	case "host", "hostheader":
		t.Part, t.host = routing.PartHost, strings.TrimSuffix(strings.ToLower(value), ".")
		t.Pattern = "^" + strings.Replace(regexp.QuoteMeta(t.host), `\*`, "[^.]+", 1) + "$"
		if len(validation.IsDNS1123Subdomain(strings.ReplaceAll(strings.TrimPrefix(t.host, "*."), "_", "-"))) > 0 {
			err = fmt.Errorf("%q is not a host name", value)
		}
	case "hostregexp":
		if t.Part, t.Pattern = routing.PartHost, value; placeholder.MatchString(value) {
			t.Pattern = "(?i)^" + expand(value, "[^.]+") + "$"
		}
	case "path", "pathprefix":
		t.Part, t.Pattern, t.path = routing.PartPath, "^"+expand(value, "[^/]+"), routing.TextPrefix(value)
		if kind == "path" {
			t.Pattern, t.path = t.Pattern+"$", &routing.ValueMatch{Type: routing.Exact, Value: value}
		}
		if placeholder.MatchString(value) {
			t.path = nil
		}
		if !strings.HasPrefix(value, "/") {
			err = fmt.Errorf("%q does not start with /", value)
		}
	case "pathregexp":
		t.Part, t.Pattern = routing.PartPath, value
	case "method":
		t.Part, t.Pattern = routing.PartMethod, strings.ToUpper(exactly)
	case "header", "headers":
		t.Part, t.Pattern = routing.PartHeader, exactly
	case "headerregexp", "headersregexp":
		t.Part, t.Pattern = routing.PartHeader, value
	case "query":
		t.Part, t.Pattern = routing.PartQuery, exactly
	case "queryregexp":
		t.Part, t.Pattern = routing.PartQuery, value
	case "clientip":
		t.Sources, err = routing.ParseCIDRs([]string{value})
	default:
		err = errors.New("the matcher is not supported")
	}
	return t, err
}

// placeholder matches {name} and {name:expression} of Traefik 2.
var placeholder = regexp.MustCompile(`\{[a-zA-Z_]\w*(?::((?:[^{}]|\{[^{}]*\})*))?\}`)

// expand returns the regular expression for a text with placeholders.
func expand(text, otherwise string) string {
	expressions := placeholder.FindAllStringSubmatch(text, -1)
	var pattern strings.Builder
	for i, between := range placeholder.Split(text, -1) {
		pattern.WriteString(regexp.QuoteMeta(between))
		if i < len(expressions) {
			pattern.WriteString("(?:" + cmp.Or(expressions[i][1], otherwise) + ")")
		}
	}
	return pattern.String()
}
