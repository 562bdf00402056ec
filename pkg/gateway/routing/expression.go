package routing

import (
	"errors"
	"regexp"
	"regexp/syntax"
)

// Limits of a regular expression. Its size is the number of instructions, which counted repetitions
// such as [a-z]{1000} multiply. The largest one that Go accepts needs 128 MB.
const (
	maxExpressionText = 5000
	maxExpressionSize = 1000
)

var errExpressionTooLarge = errors.New("the regular expression is too large")

// Expression is a regular expression of a user.
type Expression struct {
	*regexp.Regexp
	// Size is the number of instructions. The time for a match grows with it.
	Size int
}

// CompileExpression compiles a regular expression that is not too large. If whole is set, it has to
// match the whole value.
func CompileExpression(pattern string, whole bool) (*Expression, error) {
	if len(pattern) > maxExpressionText {
		return nil, errExpressionTooLarge
	}
	parsed, err := syntax.Parse(pattern, syntax.Perl)
	if err != nil {
		return nil, err
	}
	size := sizeOf(parsed)
	if size > maxExpressionSize {
		return nil, errExpressionTooLarge
	}
	if whole {
		pattern = "^(?:" + pattern + ")$"
	}
	compiled, err := regexp.Compile(pattern)
	return &Expression{compiled, size}, err
}

// sizeOf returns the number of instructions. Repeated ones share their sets of characters, which can be
// large, such as that of all letters.
func sizeOf(parsed *syntax.Regexp) int {
	sets := 0
	var count func(*syntax.Regexp) int
	count = func(part *syntax.Regexp) int {
		n := 1
		switch part.Op {
		case syntax.OpLiteral:
			n = len(part.Rune)
		case syntax.OpRepeat:
			n = 0
		case syntax.OpCharClass:
			sets += len(part.Rune) / 16
		}
		for _, sub := range part.Sub {
			n += count(sub)
		}
		if part.Op == syntax.OpRepeat {
			n *= max(part.Min, part.Max, 1)
		}
		return n
	}
	instructions := count(parsed)
	return instructions + sets
}
