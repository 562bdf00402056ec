package printable

import (
	"regexp"
	"strings"
)

// unquoted matches words that a shell does not interpret.
var unquoted = regexp.MustCompile(`^[A-Za-z0-9_@%+=:,./-]+$`)

// ShellWord returns a word that a shell reads as one argument.
func ShellWord(word string) string {
	if unquoted.MatchString(word) {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}
