package table

import (
	"cmp"
	"fmt"
	"net/http"
	"net/textproto"
	"net/url"
	"regexp/syntax"
	"strings"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// condition is a compiled routing.Match.
type condition struct {
	path    *routing.Expression // nil if the path is compared with Prefix
	exact   bool
	Prefix  string // path that matched, without the slash at its end
	length  int    // of the path, for the priority
	method  string
	headers []valueMatch
	query   []valueMatch
	others  []requestCondition
}

type valueMatch struct {
	name, value string
	pattern     *routing.Expression // or nil
}

// request is a request with values that matches need.
type request struct {
	*http.Request
	path   string
	values url.Values
	steps  int // of regular expressions
}

// maxSteps limits the time for the regular expressions that a request is compared with, to about half a
// second. A step is a character and an instruction. Usual requests need some thousands.
const maxSteps = 50_000_000

// matches compares a value. After maxSteps, Find rejects the request.
func (r *request) matches(e *routing.Expression, value string) bool {
	if r.steps > maxSteps {
		return false
	}
	r.steps += (len(value) + 1) * e.Size
	return e.MatchString(value)
}

// newConditions compiles the matches of a rule. It ignores invalid ones and returns an error.
func newConditions(matches []routing.Match) ([]*condition, error) {
	if len(matches) == 0 {
		return []*condition{{}}, nil
	}
	var conditions []*condition
	var failed error
	for _, m := range matches {
		if c, err := newCondition(m); err == nil {
			conditions = append(conditions, c)
		} else {
			failed = cmp.Or(failed, err)
		}
	}
	return conditions, failed
}

func newCondition(m routing.Match) (*condition, error) {
	c := &condition{method: m.Method}
	if m.Path != nil {
		switch m.Path.Type {
		case routing.RegularExpression:
			pattern, err := wholeValue(m.Path.Value)
			if err != nil {
				return nil, err
			}
			c.path, c.length = pattern, literalLength(m.Path.Value)
		case routing.Prefix:
			c.Prefix = strings.TrimSuffix(m.Path.Value, "/")
			c.length = len(c.Prefix)
		default:
			c.exact, c.Prefix, c.length = true, m.Path.Value, len(m.Path.Value)
		}
	}
	for _, list := range []struct {
		from []routing.ValueMatch
		to   *[]valueMatch
		form func(string) string
	}{{m.Headers, &c.headers, textproto.CanonicalMIMEHeaderKey}, {m.Query, &c.query, strings.Clone}} {
		for _, v := range list.from {
			compiled := valueMatch{name: list.form(v.Name), value: v.Value}
			if v.Type == routing.RegularExpression {
				pattern, err := wholeValue(v.Value)
				if err != nil {
					return nil, err
				}
				compiled.pattern = pattern
			}
			*list.to = append(*list.to, compiled)
		}
	}
	for _, from := range m.Conditions {
		other, err := newRequestCondition(from)
		if err != nil {
			return nil, err
		}
		c.others = append(c.others, other)
	}
	return c, nil
}

// wholeValue compiles a regular expression that has to match the whole value.
func wholeValue(pattern string) (*routing.Expression, error) {
	compiled, err := routing.CompileExpression(pattern, true)
	if err != nil {
		return nil, fmt.Errorf("invalid regular expression %q: %w", pattern, err)
	}
	return compiled, nil
}

// literalLength returns how many characters at its beginning a regular expression fixes. So
// expressions and prefixes can be ordered together.
func literalLength(pattern string) int {
	parsed, err := syntax.Parse(pattern, syntax.Perl)
	if err != nil {
		return 0
	}
	length := 0
	var count func(*syntax.Regexp) bool // reports whether to go on with what follows
	count = func(part *syntax.Regexp) bool {
		switch part.Op {
		case syntax.OpLiteral:
			length += len(part.Rune)
			return true
		case syntax.OpBeginText, syntax.OpBeginLine, syntax.OpEmptyMatch:
			return true
		case syntax.OpCapture, syntax.OpConcat:
			for _, sub := range part.Sub {
				if !count(sub) {
					return false
				}
			}
			return true
		}
		return false
	}
	count(parsed)
	return length
}

func (c *condition) accepts(r *request) bool {
	switch {
	case c.exact:
		if r.path != c.Prefix {
			return false
		}
	case c.path != nil:
		if !r.matches(c.path, r.path) {
			return false
		}
	case !strings.HasPrefix(r.path, c.Prefix) || len(r.path) > len(c.Prefix) && r.path[len(c.Prefix)] != '/':
		return false
	}
	if c.method != "" && c.method != r.Method {
		return false
	}
	for _, h := range c.headers {
		values := r.Header[h.name]
		if len(values) == 0 || !h.accepts(r, strings.Join(values, ",")) {
			return false
		}
	}
	for i := range c.others {
		if !c.others[i].accepts(r) {
			return false
		}
	}
	if len(c.query) > 0 && r.values == nil {
		r.values = r.URL.Query()
	}
	for _, q := range c.query {
		if values := r.values[q.name]; len(values) == 0 || !q.accepts(r, values[0]) {
			return false
		}
	}
	return true
}

func (v *valueMatch) accepts(r *request, value string) bool {
	if v.pattern != nil {
		return r.matches(v.pattern, value)
	}
	return v.value == value
}
