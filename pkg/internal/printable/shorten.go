package printable

import "strings"

// omitted stands for the part of a text that Shorten omits.
const omitted = "…"

// Shorten returns a message in at most limit bytes, which must be at least 3. It omits the middle,
// because an error has the operation at its start and the cause at its end, and between them often
// a long path or value. It splits no character.
func Shorten(text string, limit int) string {
	if len(text) <= limit {
		return text
	}
	kept := (limit - len(omitted)) / 2
	return strings.ToValidUTF8(text[:kept]+omitted+text[len(text)-kept:], "")
}
