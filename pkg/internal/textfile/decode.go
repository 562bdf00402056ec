package textfile

import (
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// Decode returns the text of a file in UTF-8 without a byte order mark. Windows PowerShell writes
// UTF-16, and Notepad can write both with a mark. Other encodings are returned unchanged: a decoder of
// UTF-8 would replace invalid bytes, also in passwords.
func Decode(data []byte) []byte {
	text, _, _ := transform.Bytes(unicode.BOMOverride(transform.Nop), data) // these decoders reject no input
	return text
}
