package snippet

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
)

// Limits of a snippet.
const (
	maxWords = 2000
	maxDepth = 5
)

// directive is a name with arguments, followed by a semicolon or a block.
type directive struct {
	name  string
	args  []string
	block []directive
}

// word matches what nginx reads as one: a comment, a quoted text, punctuation, or anything up to these.
// The last alternative is a quote without an end.
var word = regexp.MustCompile(`(?s)#[^\n]*|"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|[;{}]|(?:\$\{|[^\s;{}"'])(?:\\.|\$\{|[^\s;{])*|\S`)

var unescape = strings.NewReplacer(`\"`, `"`, `\'`, `'`, `\\`, `\`, `\n`, "\n", `\t`, "\t", `\r`, "\r")

func parse(text string) ([]directive, error) {
	words := word.FindAllString(text, maxWords+1)
	if len(words) > maxWords {
		return nil, fmt.Errorf("it has more than %d words", maxWords)
	}
	return parseBlock(&words, 0)
}

// parseBlock consumes the words up to the end of a block.
func parseBlock(words *[]string, depth int) (list []directive, err error) {
	var current []string
	for len(*words) > 0 {
		w := (*words)[0]
		*words = (*words)[1:]
		switch {
		case w[0] == '#':
		case w == "}" && depth > 0 && current == nil:
			return list, nil
		case w == "}" || w == `"` || w == "'" || (w == ";" || w == "{") && current == nil || w == "{" && depth == maxDepth:
			return nil, errors.New("unexpected " + w)
		case w == ";" || w == "{":
			d := directive{name: current[0], args: current[1:]}
			if w == "{" {
				if d.block, err = parseBlock(words, depth+1); err != nil {
					return nil, err
				}
			}
			list, current = append(list, d), nil
		case w[0] == '"' || w[0] == '\'':
			current = append(current, unescape.Replace(w[1:len(w)-1]))
		default:
			current = append(current, unescape.Replace(w))
		}
	}
	if current != nil || depth > 0 {
		return nil, errors.New("a semicolon or brace is missing at its end")
	}
	return list, nil
}
