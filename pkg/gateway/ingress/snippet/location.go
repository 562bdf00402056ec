package snippet

import (
	"regexp"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// Priorities in the order in which nginx selects locations. Longer prefixes have a higher one than
// PrefixPriority, and later regular expressions a lower one than regexPriority.
const (
	ExactPriority  = 4 << 20
	finalPriority  = 3 << 20 // ^~
	regexPriority  = 2 << 20
	PrefixPriority = 2
)

// Location is a block for some paths.
type Location struct {
	Scope
	Name     string // as in the snippet
	Path     *routing.ValueMatch
	Priority int64
	// When is Path as a condition of steps.
	When *routing.Condition
}

func (s *Snippet) location(d directive) error {
	if len(d.args) == 0 || len(d.args) > 2 {
		return errUnknown
	}
	modifier, path := strings.Join(d.args[:len(d.args)-1], ""), d.args[len(d.args)-1]
	for _, m := range []string{"~*", "~", "=", "@"} {
		if rest, ok := strings.CutPrefix(path, m); ok && modifier == "" {
			modifier, path = m, rest
		}
	}
	// One more than the same path of the Ingress.
	l := Location{Name: strings.Join(d.args, " "), Path: routing.TextPrefix(path), Priority: PrefixPriority + int64(len(path)) + 1}
	switch modifier {
	case "":
	case "^~":
		l.Priority += finalPriority
	case "=":
		l.Path, l.Priority = &routing.ValueMatch{Type: routing.Exact, Value: path}, ExactPriority+1
	case "~", "~*":
		flags := strings.NewReplacer("~*", "(?is)", "~", "(?s)").Replace(modifier)
		l.Path, l.Priority = &routing.ValueMatch{Type: routing.RegularExpression, Value: flags + ".*?(?:" + path + ").*"}, regexPriority-int64(len(s.Locations))
	case "@": // only other directives lead there
		s.Problems = append(s.Problems, "location "+l.Name+" has no effect: "+errUnknown.Error())
		return nil
	default:
		return errUnknown
	}
	l.When = &routing.Condition{Subject: "${uri}", Pattern: "^" + regexp.QuoteMeta(path)}
	if l.Path.Type == routing.Exact {
		l.When.Pattern += "$"
	} else if l.Path.Type == routing.RegularExpression {
		l.When.Pattern = "^" + l.Path.Value
	}
	if _, err := routing.CompileExpression(l.When.Pattern, true); err != nil {
		return err
	}
	s.translate(d.block, &l.Scope, nil)
	s.Locations = append(s.Locations, l)
	return nil
}

// Answers reports whether the location answers all requests by itself.
func (l *Location) Answers() bool {
	return len(l.Access) > 0 && l.Access[0] == Access{Source: "all"} ||
		slices.ContainsFunc(l.Rewrite, func(s routing.Step) bool { return s.Respond != nil && s.When == nil })
}

// Limit returns steps that apply only to the paths of the location, and can use its groups.
func (l *Location) Limit(steps []routing.Step) []routing.Step {
	steps = slices.Clone(steps)
	for i, s := range steps {
		steps[i].When = both(s.When, l.When)
	}
	return steps
}

// both returns a condition that needs two others. The first one can be nil.
func both(first, second *routing.Condition) *routing.Condition {
	if first == nil {
		return second
	}
	c := *first
	c.And = both(c.And, second)
	return &c
}
