package table

import (
	"cmp"
	"net/http"
	"net/url"
	"regexp/syntax"
	"strings"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

const (
	// anyWord stands for the part of a name or a path that a rule leaves open. No rule is likely to name it.
	anyWord = "zq7-x"
	// maxSamples limits the values for one regular expression.
	maxSamples = 32
)

// samples returns requests that a match accepts, as different as possible. It can find none.
func samples(m routing.Match, host string) (list []*request) {
	c, err := newCondition(m)
	if err != nil {
		return nil
	}
	header := http.Header{}
	for _, h := range m.Headers {
		header.Set(h.Name, valuesOf(h)[0])
	}
	query := url.Values{}
	for _, q := range m.Query {
		query.Set(q.Name, valuesOf(q)[0])
	}
	paths := []string{"/", "/" + anyWord}
	if m.Path != nil {
		paths = valuesOf(*m.Path)
	}
	for _, path := range paths {
		for _, method := range []string{http.MethodGet, http.MethodPost} {
			target := &url.URL{Path: path, RawQuery: query.Encode()}
			r := &request{Request: &http.Request{Method: cmp.Or(m.Method, method), Host: host, URL: target, Header: header}, path: path}
			if strings.HasPrefix(path, "/") && c.accepts(r) {
				list = append(list, r)
			}
		}
	}
	return list
}

// valuesOf returns at least one value that is likely to match.
func valuesOf(v routing.ValueMatch) []string {
	switch v.Type {
	case routing.Prefix:
		return []string{v.Value, strings.TrimSuffix(v.Value, "/") + "/" + anyWord}
	case routing.RegularExpression:
		if parsed, err := syntax.Parse(v.Value, syntax.Perl); err == nil {
			return expand(parsed.Simplify())
		}
	}
	return []string{v.Value}
}

// expand returns texts for an expression: for each alternative, and with and without each optional part.
func expand(e *syntax.Regexp) (texts []string) {
	switch e.Op {
	case syntax.OpLiteral:
		if e.Flags&syntax.FoldCase != 0 {
			return []string{strings.ToLower(string(e.Rune))}
		}
		return []string{string(e.Rune)}
	case syntax.OpAnyChar, syntax.OpAnyCharNotNL:
		return []string{"z"}
	case syntax.OpCharClass:
		for _, bound := range e.Rune {
			texts = append(texts, string(bound))
		}
	case syntax.OpStar, syntax.OpQuest:
		texts = append([]string{""}, expand(e.Sub[0])...)
	case syntax.OpCapture, syntax.OpPlus, syntax.OpAlternate:
		for _, part := range e.Sub {
			texts = append(texts, expand(part)...)
		}
	case syntax.OpConcat:
		texts = []string{""}
		for _, part := range e.Sub {
			texts = combine(texts, expand(part))
		}
	}
	if len(texts) == 0 {
		return []string{""}
	}
	return texts[:min(len(texts), maxSamples)]
}

func combine(starts, ends []string) (texts []string) {
	for _, end := range ends {
		for _, start := range starts {
			if len(texts) == maxSamples {
				return texts
			}
			texts = append(texts, start+end)
		}
	}
	return texts
}
