package token

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/kelp-project/kelp/pkg/internal/textfile"
)

// embedded matches a token with other text before it, such as a quote or KELP_TOKEN=.
var embedded = regexp.MustCompile(`(?s)^.+` + version + `\.[0-9a-f]{64}\.`)

// parseTyped is Parse for a token that a user has copied. Any text is a valid secret, so without these
// checks the only symptom would be that the server rejects it. Errors do not contain the text.
func parseTyped(text string) (Token, error) {
	text = strings.TrimSpace(text)
	switch cause := textfile.Invisible(text); {
	case text == "":
		return Token{}, fmt.Errorf("%w: it is empty", ErrMalformed)
	case strings.HasPrefix(text, "```"):
		return Token{}, errors.New("found a Markdown code fence; keep only the token")
	case cause != "":
		return Token{}, errors.New(cause)
	case embedded.MatchString(text):
		return Token{}, errors.New("found quotes or other text before " + version + "; keep only the token")
	case strings.ContainsAny(text, "\r\n"):
		return Token{}, fmt.Errorf("%w: it has several lines", ErrMalformed)
	}
	return Parse(text)
}
