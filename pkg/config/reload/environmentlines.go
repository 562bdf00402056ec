package reload

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/textfile"
)

// maxLostLines limits the problems of the environment file.
const maxLostLines = 10

// The syntax of EnvironmentFile in systemd.exec(5). Quotes count only at the start of a value and after
// other quotes. A backslash continues a line.
const (
	singleQuoted = `'[^']*'`
	quotedParts  = `(?:[ \t]*(?:` + singleQuoted + `|"(?:[^"\\]|\\.)*"))*`
	openQuote    = `[ \t]*['"].*`
	restOfLine   = `(?:[^\\\r\n]|\\.?)*`
	valueSyntax  = `(` + quotedParts + `)(?:(` + openQuote + `)|(` + restOfLine + `))`
)

var (
	// statementSyntax matches a comment, or a name with an optional value. Its groups are the fields of statement.
	statementSyntax = regexp.MustCompile(`(?s)([#;]` + restOfLine + `)|([^ \t\r\n][^=\r\n]*)(?:(=)` + valueSyntax + `)?`)
	variableName    = regexp.MustCompile(`^[A-Za-z_]\w*[ \t]*$`)
	lineEnd         = regexp.MustCompile(`\r\n?|\n`)
	continuedByCode = regexp.MustCompile(`\n[ \t]*[^#;\s]`)
	// literal matches the parts of a value in which a shell would expand nothing, either.
	literal          = regexp.MustCompile(`(?s)\\.|` + singleQuoted)
	expansion        = regexp.MustCompile(`\$[{(]|\$[A-Z][A-Z_]+\b`)
	trailingComment  = regexp.MustCompile(`[ \t]#`)
	secondAssignment = regexp.MustCompile(`[^ \t][ \t]+[A-Z][A-Z0-9_]*=`)
)

// statement is what systemd reads as one line. A value consists of quoted, and then unclosed or unquoted.
type statement struct {
	text, comment, name, equals, quoted, unclosed, unquoted string
}

// LostLines returns a problem for each line of the environment file that systemd skips or misreads. Root is
// the directory that contains /etc and /run. The problems quote nothing, because any word can be a password.
func LostLines(root string) []health.Problem {
	if !atomicfile.Exists(filepath.Join(root, "/run/systemd/system")) {
		return nil // OpenRC reads the file with a shell
	}
	text, _ := os.ReadFile(filepath.Join(root, config.EnvironmentFile)) // it is optional
	return lostLines(string(text))
}

func lostLines(text string) []health.Problem {
	if i := strings.IndexByte(text, 0); i >= 0 {
		const cause = "contains a zero byte, as text in UTF-16 does, so systemd skips the whole file"
		return []health.Problem{lineProblem(text[:i], cause, "save the file as UTF-8")}
	}
	var problems []health.Problem
	offset := 0
	for _, m := range statementSyntax.FindAllStringSubmatch(text, -1) {
		offset += strings.Index(text[offset:], m[0]) // only white space is between statements
		s := statement{text: m[0], comment: m[1], name: m[2], equals: m[3], quoted: m[4], unclosed: m[5], unquoted: m[6]}
		if cause, fix := s.mistake(); cause != "" && len(problems) < maxLostLines {
			problems = append(problems, lineProblem(text[:offset], cause, fix))
		}
		offset += len(s.text)
	}
	return problems
}

// lineProblem returns the problem of the line that follows or continues a text.
func lineProblem(before, cause, fix string) health.Problem {
	place := fmt.Sprintf("line %d of %s", len(lineEnd.FindAllString(before, -1))+1, config.EnvironmentFile)
	return health.Problem{Code: health.InputIgnored, Object: place, Cause: place + " " + cause, Remedy: fix + ", and restart kelp"}
}

// mistake returns why a statement does not have the effect that its author expects, or "".
func (s statement) mistake() (cause, fix string) {
	afterMark, hasMark := strings.CutPrefix(s.text, "\ufeff")
	afterMark = strings.TrimSpace(afterMark)
	isValidText := utf8.ValidString(s.text) && !strings.ContainsFunc(s.text, isNoncharacter)
	switch {
	case continuedByCode.MatchString(s.comment):
		return "is a comment that ends in a backslash, so systemd before version 254 also skips the next line", "remove the backslash"
	case s.comment != "":
		return "", ""
	case s.equals != "" && !isValidText:
		return "is not valid UTF-8, so systemd skips the whole file", "save the file as UTF-8"
	case hasMark && s.equals == "" && isBlankOrComment(afterMark):
		return "", "" // nothing is lost
	case hasMark:
		return "starts with a byte order mark, so systemd skips it", "save the file as UTF-8 without that mark"
	case strings.HasPrefix(s.name, "export "):
		return "starts with export, so systemd skips it", "remove that word"
	case textfile.CheckPasted(s.name) != nil:
		return "contains an invisible character or a typographic quote, so systemd skips it", "type the line again as NAME=value"
	case s.equals == "" || !variableName.MatchString(s.name):
		return "is no assignment, so systemd skips it", "write it as NAME=value, or start it with #"
	case strings.TrimSpace(s.name) == "Environment":
		return "has the syntax of a unit, so systemd sets only a variable with the name Environment", "write each variable as NAME=value on a line of its own"
	}
	return s.mistakeInValue()
}

func (s statement) mistakeInValue() (cause, fix string) {
	const quote = "; if it belongs to the value, put the value in single quotes"
	closedByLaterLine := strings.ContainsAny(s.quoted, "\r\n") && strings.ContainsAny(s.unquoted, `"'`)
	switch {
	case s.unclosed != "" || closedByLaterLine:
		return "has no closing quote, so systemd reads the following lines as a part of its value", "add the quote"
	case trailingComment.MatchString(s.unquoted):
		return "ends in a comment, which systemd reads as a part of the value", "move the comment to a line of its own" + quote
	case secondAssignment.MatchString(s.quotedEnd() + s.unquoted):
		return "has a second assignment, which systemd reads as a part of the first value", "move the assignment to a line of its own" + quote
	case expansion.MatchString(literal.ReplaceAllString(s.quoted+s.unquoted, "")):
		return "has an expression with $, which systemd does not expand", "replace the expression with its result" + quote
	case textfile.CheckPasted(strings.TrimLeft(s.quoted+s.unquoted, " \t")) != nil:
		return "has an invisible character or a typographic quote, which systemd reads as a part of the value", "type the line again"
	}
	return "", ""
}

// quotedEnd returns the last closing quote of the value, or "".
func (s statement) quotedEnd() string { return s.quoted[max(0, len(s.quoted)-1):] }

func isBlankOrComment(line string) bool { return line == "" || line[0] == '#' || line[0] == ';' }

func isNoncharacter(r rune) bool { return unicode.Is(unicode.Noncharacter_Code_Point, r) }
