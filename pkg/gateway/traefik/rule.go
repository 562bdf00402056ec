package traefik

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"slices"
	"strconv"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// Limits of a rule. Its alternatives multiply if && combines them.
const (
	maxRuleText     = 8 << 10
	maxAlternatives = 100
)

// Alternative is one way in which a request can fulfill a rule.
type Alternative struct {
	Host  string // empty is any name
	Match routing.Match
}

// ParseRule parses a rule such as Host(`example.com`) && PathPrefix(`/shop`), in the syntax of
// Traefik 2 or 3. Like Traefik, it uses the parser of Go.
func ParseRule(text string) ([]Alternative, error) {
	if len(text) > maxRuleText {
		return nil, fmt.Errorf("the rule has %d bytes; the maximum is %d", len(text), maxRuleText)
	}
	expression, err := parser.ParseExpr(text)
	if err != nil {
		return nil, err
	}
	alternatives, err := flatten(expression, false)
	var list []Alternative
	for _, terms := range alternatives {
		list = append(list, combine(terms))
	}
	return list, err
}

// flatten returns alternatives, each with the terms that must all be true.
func flatten(e ast.Expr, not bool) ([][]term, error) {
	switch e := e.(type) {
	case *ast.ParenExpr:
		return flatten(e.X, not)
	case *ast.UnaryExpr:
		if e.Op == token.NOT {
			return flatten(e.X, !not)
		}
	case *ast.BinaryExpr:
		if e.Op == token.LAND || e.Op == token.LOR {
			left, err := flatten(e.X, not)
			if err != nil {
				return nil, err
			}
			right, err := flatten(e.Y, not)
			if err != nil {
				return nil, err
			}
			return join(left, right, (e.Op == token.LAND) != not)
		}
	case *ast.CallExpr:
		if name, ok := e.Fun.(*ast.Ident); ok && len(e.Args) > 0 {
			return call(name.Name, e.Args, not)
		}
	}
	return nil, errors.New("expected matchers such as Host(`example.com`), combined with !, && and ||")
}

// join returns the alternatives for both expressions, or for one of them.
func join(left, right [][]term, both bool) ([][]term, error) {
	all := slices.Concat(left, right)
	if both {
		all = nil
		for _, l := range left {
			for _, r := range right {
				all = append(all, slices.Concat(l, r))
			}
		}
	}
	if len(all) > maxAlternatives {
		return nil, fmt.Errorf("the rule has more than %d alternatives", maxAlternatives)
	}
	return all, nil
}

func call(name string, arguments []ast.Expr, not bool) ([][]term, error) {
	var values []string
	for _, a := range arguments {
		text, ok := a.(*ast.BasicLit)
		if !ok || text.Kind != token.STRING {
			return nil, fmt.Errorf("the arguments of %s must be in backticks", name)
		}
		value, _ := strconv.Unquote(text.Value) // the parser has checked it
		values = append(values, value)
	}
	terms, err := matcher(name, values)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	var alternatives [][]term
	for i := range terms {
		terms[i].Not = not
		alternatives = append(alternatives, terms[i:i+1])
	}
	if not {
		return [][]term{terms}, nil
	}
	return alternatives, nil
}

// combine returns the match for terms. The first host and path become fields that the gateway indexes.
func combine(terms []term) (a Alternative) {
	for _, t := range terms {
		switch {
		case !t.Not && t.host != "" && a.Host == "":
			a.Host = t.host
		case !t.Not && t.path != nil && a.Match.Path == nil:
			a.Match.Path = t.path
		default:
			a.Match.Conditions = append(a.Match.Conditions, t.RequestCondition)
		}
	}
	return a
}
