package textfile

import (
	"bytes"
	"errors"
	"io"
	"regexp"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"
)

// Mistake is something in a YAML file that its author is unlikely to see.
type Mistake struct {
	Line int    // from 1
	Text string // the cause and the fix, without any content of the file
	// InValue is whether the file is valid YAML with the intended keys, and only a value is suspect.
	InValue bool
}

// FindInYAML returns the first mistake in the result of Decode, or nil. Comments, quoted strings and
// block scalars can contain anything.
func FindInYAML(data []byte) *Mistake {
	suspect := func(r rune) bool { return r >= utf8.RuneSelf || r == '\t' || r == '`' || r == '~' }
	if !bytes.ContainsFunc(data, suspect) {
		return nil
	}
	var first *Mistake
	for stream := yaml.NewDecoder(bytes.NewReader(data)); ; {
		var doc yaml.Node
		if err := stream.Decode(&doc); errors.Is(err, io.EOF) {
			return first
		} else if err != nil {
			return findInLines(string(data))
		}
		first = findInNode(&doc, false, first)
	}
}

// findInNode returns the first mistake below a node. One in the structure precedes one in a value.
func findInNode(n *yaml.Node, isKey bool, first *Mistake) *Mistake {
	if n.Kind == yaml.ScalarNode && n.Style == 0 {
		if text := inScalar(n.Value, isKey); text != "" && (first == nil || first.InValue && isKey) {
			return &Mistake{Line: n.Line, Text: text, InValue: !isKey}
		}
	}
	for i, child := range n.Content {
		first = findInNode(child, n.Kind == yaml.MappingNode && i%2 == 0, first)
	}
	return first
}

// inScalar returns what is wrong with a key or a value without quotes, or "".
func inScalar(text string, isKey bool) string {
	switch {
	case strings.HasPrefix(text, "~~~"):
		return fence
	case Invisible(text) != "" && (isKey || misplaced(text)):
		return Invisible(text)
	case startsWith(text, curlyQuotes) && (isKey || endsWith(text, curlyQuotes)):
		return quotes
	case startsWith(text, longDashes):
		return dash
	}
	return ""
}

// misplaced reports whether a text has an invisible character where YAML expects or ignores a space.
func misplaced(text string) bool {
	previous := ' '
	for _, r := range text {
		if invisible(r) && strings.ContainsRune(" :-,", previous) || r == '#' && invisible(previous) {
			return true
		}
		previous = r
	}
	return invisible(previous)
}

const (
	fence  = "found a Markdown code fence; remove this line and the one that closes it"
	quotes = `found typographic quotes; replace them with straight ones (")`
	dash   = "found a typographic dash or bullet; replace it with hyphens (-)"
	tab    = "found a tab; indent with spaces"
)

// blockScalar matches a line after which the more indented lines are text.
var blockScalar = regexp.MustCompile(`(^|[:-]\s+)[|>][-+0-9]*\s*(#.*)?$`)

// findInLines returns the first mistake in a file that is not valid YAML.
func findInLines(text string) *Mistake {
	isJSON := startsWith(strings.TrimSpace(text), "{[") // it can be indented with tabs
	number, block := 0, -1                              // block is the indentation of the line that starts a block scalar
	for line := range strings.Lines(text) {
		number++
		content := strings.TrimLeft(line, " ")
		indentation := len(line) - len(content)
		if !utf8.ValidString(line) {
			return &Mistake{Line: number, Text: "found a character that is not UTF-8; save the file as UTF-8"}
		}
		if content = strings.TrimRight(content, "\r\n"); content == "" || content[0] == '#' || block >= 0 && indentation > block {
			continue
		}
		if cause := inLine(content, isJSON); cause != "" {
			return &Mistake{Line: number, Text: cause}
		}
		if block = -1; blockScalar.MatchString(content) {
			block = indentation
		}
	}
	return nil
}

// inLine returns what is wrong with a line without its leading spaces, or "".
func inLine(content string, isJSON bool) string {
	content, _, _ = strings.Cut(content, " #")
	_, value, _ := strings.Cut(content, ": ")
	unquoted := content[:strings.IndexAny(content+`"`, `"'`)]
	switch {
	case strings.HasPrefix(content, "```"), strings.HasPrefix(content, "~~~"):
		return fence
	case !isJSON && (strings.HasPrefix(content, "\t") || strings.HasPrefix(content, "-\t")):
		return tab
	case misplaced(unquoted), misplaced(content[strings.LastIndexAny(content, `"'`)+1:]):
		return Invisible(content)
	case startsWith(content, longDashes):
		return dash
	case startsWith(content, curlyQuotes), startsWith(strings.TrimLeft(value, " ["), curlyQuotes), endsWith(content, curlyQuotes):
		return quotes
	}
	return ""
}
