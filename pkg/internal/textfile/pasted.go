package textfile

import (
	"errors"
	"fmt"
	"strings"
	"unicode"
)

// CheckPasted returns an error if a value starts with a typographic quote, or contains a character that
// looks like a space or like nothing. Web pages and word processors add both, and a secret or a path is
// still valid with them. The error does not contain the value.
func CheckPasted(value string) error {
	for i, r := range value {
		switch {
		case i == 0 && strings.ContainsRune("“”„‘’", r):
			return errors.New("found typographic quotes; remove them")
		case r != ' ' && unicode.Is(unicode.Zs, r), strings.ContainsRune("\u200b\u2060\ufeff", r):
			return fmt.Errorf("found an invisible character (%U); remove it", r)
		}
	}
	return nil
}
