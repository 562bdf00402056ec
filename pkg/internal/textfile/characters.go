package textfile

import (
	"fmt"
	"strings"
	"unicode"
)

// invisible reports whether a character looks like a space or like nothing, and is neither in ASCII.
func invisible(r rune) bool {
	return r > unicode.MaxASCII && unicode.Is(unicode.Zs, r) || strings.ContainsRune("\u200b\u2060\ufeff", r)
}

// Invisible returns a description of the first invisible character of a text with the fix, or "".
func Invisible(text string) string {
	for _, r := range text {
		switch {
		case r == '\u00a0':
			return "found a no-break space (U+00A0); replace it with a normal space"
		case invisible(r) && unicode.Is(unicode.Zs, r):
			return fmt.Sprintf("found a typographic space (%U); replace it with a normal space", r)
		case invisible(r):
			return fmt.Sprintf("found an invisible character (%U); remove it", r)
		}
	}
	return ""
}

const (
	// curlyQuotes are what word processors and blogs make of straight quotes.
	curlyQuotes = "“”„‘’"
	// longDashes are what they make of hyphens and of the dashes of a list.
	longDashes = "–—•"
)

// startsWith reports whether a text starts with one of the characters.
func startsWith(text, characters string) bool { return strings.IndexAny(text, characters) == 0 }

// endsWith reports whether a text ends with one of the characters.
func endsWith(text, characters string) bool { return strings.TrimRight(text, characters) != text }
