package snippet

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// headers translates the directives that change headers.
func (s *Snippet) headers(d directive, into *Scope, when *routing.Condition) error {
	pairs, steps := pairsOf(d), &into.Response
	if pairs == nil {
		return errUnknown
	}
	request := strings.HasSuffix(d.name, "_set_header") || strings.HasSuffix(d.name, "_input_headers")
	var edits []routing.HeaderEdit
	var failed error
	for _, pair := range pairs {
		name, text := pair[0], pair[1]
		if request && (strings.EqualFold(name, "Connection") || strings.EqualFold(name, "Upgrade")) {
			continue // WebSockets need no setting
		}
		if !routing.CanSetHeader(name, text) || strings.Contains(name, "*") {
			return fmt.Errorf("the header %q is invalid, or belongs to the connection", name)
		}
		if header, ok := s.variables[text]; ok {
			into.FromAuth, text = append(into.FromAuth, header), "$http_"+strings.ReplaceAll(header, "-", "_")
		}
		value, err := routing.ParseTemplate(text)
		if failed = cmp.Or(failed, err); err != nil {
			if !request {
				continue
			}
			value = "" // the backend may trust the header, so it must not get that of the client
		}
		add := d.name == "add_header"
		edits = append(edits, routing.HeaderEdit{Name: name, Value: value, Add: add, Successful: add && !slices.Contains(d.args[2:], "always")})
	}
	step := routing.Step{When: when, Optional: true, ResponseHeaders: edits}
	if request {
		steps, step = &into.Request, routing.Step{When: when, Optional: true, RequestHeaders: edits}
	}
	if len(edits) > 0 && request {
		*steps = append(*steps, step)
	} else if len(edits) > 0 {
		*steps = slices.Insert(*steps, 0, step) // responses pass the steps in reverse order
	}
	return failed
}

// pairsOf returns the names and values in a directive, or nil if it is not about headers. An empty value
// removes a header.
func pairsOf(d directive) (pairs [][2]string) {
	if len(d.args) == 0 || slices.ContainsFunc(d.args, func(a string) bool { return len(a) == 2 && a[0] == '-' }) {
		return nil // options limit the directive to some responses
	}
	switch d.name {
	case "add_header", "proxy_set_header", "grpc_set_header":
		if len(d.args) >= 2 {
			return [][2]string{{d.args[0], d.args[1]}}
		}
	case "more_set_headers", "more_set_input_headers", "more_clear_headers", "more_clear_input_headers", "proxy_hide_header":
		for _, a := range d.args {
			name, value, _ := strings.Cut(a, ":")
			if !strings.HasPrefix(d.name, "more_set") {
				value = ""
			}
			pairs = append(pairs, [2]string{strings.TrimSpace(name), strings.Join(strings.Fields(value), " ")})
		}
	}
	return pairs
}
