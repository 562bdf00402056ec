package token

import (
	"errors"
	"regexp"
	"strings"
	"unicode"

	"github.com/kelp-project/kelp/pkg/internal/textfile"
)

// embedded matches a token with other text before it, such as a quote or KELP_TOKEN=.
var embedded = regexp.MustCompile(`(?s)^.+` + version + `\.[0-9a-f]{64}\.`)

// parseTyped is Parse for a token that a user has copied. Any text is a valid secret, so a damaged token
// would otherwise count as a secret without a CA hash. Errors do not contain the text.
func parseTyped(text string) (Token, error) {
	text = strings.TrimSpace(text)
	isEmbedded := embedded.MatchString(text)
	checked := text
	if !isEmbedded { // a shell keeps typographic quotes, so they can be part of the secret that opens the snapshots
		checked = strings.TrimLeftFunc(text, unicode.IsPunct)
	}
	if err := textfile.CheckPasted(checked); err != nil {
		return Token{}, err
	}
	if isEmbedded {
		return Token{}, errors.New("found quotes or other text before " + version + "; keep only the token")
	}
	return Parse(text)
}
