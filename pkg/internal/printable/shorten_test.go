package printable

import (
	"strings"
	"testing"
	"unicode/utf8"
)

func TestShortenKeepsOperationAndCause(t *testing.T) {
	t.Parallel()
	const operation, cause = "write /", ": no space left on device"
	for _, character := range []string{"a", "ä", "日", "\U0001f30a"} {
		text := operation + strings.Repeat(character, 100) + cause
		for limit := 60; limit <= len(text)+1; limit++ {
			got := Shorten(text, limit)
			if (got == text) != (len(text) <= limit) || len(got) > limit || !utf8.ValidString(got) {
				t.Fatalf("%d bytes become %q with the limit %d", len(text), got, limit)
			}
			if !strings.HasPrefix(got, operation) || !strings.HasSuffix(got, cause) {
				t.Fatalf("%q lacks the operation or the cause", got)
			}
		}
	}
	if got, want := Shorten("abcdefghij", 7), "ab…ij"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
