package printable

import "regexp"

// beforeValue matches where the parsers of YAML and server-side apply begin to repeat what they cannot read. That
// can be a value of a Secret. The groups end before the value, and no alternative matches a redacted text.
const beforeValue = `(?:(expected (?:string|boolean|any scalar|list|map), got )&|(invalid map key: )[m\[]|(unknown anchor )'|` +
	`(unsupported map key of type: \S+ )key: |(cannot decode !!\w+ )` + "`)"

const withoutValue = "${1}${2}${3}${4}${5}" + Redacted

var (
	// valueInMessage takes the rest of a message, because nothing marks the end of a value.
	valueInMessage = regexp.MustCompile(beforeValue + `(?s:.*)`)
	// valueInQuotes takes the rest of a message that is quoted, as in a journal or in JSON.
	valueInQuotes = regexp.MustCompile(beforeValue + `(?:[^"\\\n]|\\.)*`)
)

// RedactValue returns the message of one error without the value that a parser has rejected.
func RedactValue(message string) string {
	return valueInMessage.ReplaceAllString(message, withoutValue)
}
