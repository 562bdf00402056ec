// Package printable escapes control characters in text that tenants and nodes can write, such as
// messages of events. In a terminal they could clear the screen, set the clipboard or hide text.
// It also shortens long messages.
package printable

import (
	"fmt"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

// Text returns the text with control and format characters as \uXXXX, except tabs and newlines.
// Escaped JSON has the same value.
func Text(text string) string {
	var out strings.Builder
	for i, r := range text {
		switch {
		case r == utf8.RuneError && !strings.HasPrefix(text[i:], string(utf8.RuneError)):
			fmt.Fprintf(&out, `\x%02x`, text[i]) // a byte that is not UTF-8
		case unicode.IsGraphic(r), r == '\n', r == '\t':
			out.WriteRune(r)
		default:
			for _, unit := range utf16.AppendRune(nil, r) {
				fmt.Fprintf(&out, `\u%04x`, unit)
			}
		}
	}
	return out.String()
}

// Line returns the text like Text, but on one line, with single spaces.
func Line(text string) string { return Text(strings.Join(strings.Fields(text), " ")) }

var colors = regexp.MustCompile("\x1b\\[[0-9;]*m")

// WithoutColors removes the escape sequences with which programs color their logs.
func WithoutColors(text string) string { return colors.ReplaceAllString(text, "") }
