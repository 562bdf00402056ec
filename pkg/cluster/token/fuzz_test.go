package token

import (
	"errors"
	"strings"
	"testing"
)

// Each text is rejected as malformed, or is a token with the same text.
func FuzzParse(f *testing.F) {
	f.Add("kelp1." + strings.Repeat("ab", 32) + ".agent.id.secret.with.dots\n")
	f.Add(" only-a-secret\r\n")
	f.Add("kelp1....")
	f.Fuzz(func(t *testing.T, text string) {
		parsed, err := Parse(text)
		if err != nil {
			if !errors.Is(err, ErrMalformed) {
				t.Fatalf("got %v", err)
			}
			return
		}
		if again, err := Parse(parsed.Text()); err != nil || again != parsed || parsed.Secret == "" || !strings.Contains(text, parsed.Text()) {
			t.Fatalf("%q is read as %q, and that as %q, %v", text, parsed.Text(), again.Text(), err)
		}
	})
}
