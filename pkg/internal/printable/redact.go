package printable

import "regexp"

// Redacted replaces a secret.
const Redacted = "(redacted)"

// pattern is text that can be a secret, with its replacement.
type pattern struct {
	match       *regexp.Regexp
	replacement string
}

// patterns match text that looks like a secret.
var patterns = []pattern{
	{regexp.MustCompile(`(?s)-----BEGIN [A-Z ]*PRIVATE KEY-----.*?-----END [A-Z ]*PRIVATE KEY-----`), Redacted},
	{regexp.MustCompile(`eyJ[A-Za-z0-9_-]{6,}\.[A-Za-z0-9_-]{6,}\.[A-Za-z0-9_-]*`), Redacted},
	{regexp.MustCompile(`kelp1\.[0-9a-f]{16,}\.\w+\.\w+\.\S+`), Redacted},
	{regexp.MustCompile(`(?i)\b(bearer|basic)\s+[A-Za-z0-9+/=._~-]{8,}`), "$1 " + Redacted},
	// systemd logs a line of an environment file that it skips. Its value need not be a valid URL.
	{regexp.MustCompile(`(?i)(https?_proxy=\\?["']?(?:\w+://)?)[^\s"]*@`), "$1" + Redacted + "@"},
	{regexp.MustCompile(`([a-zA-Z][a-zA-Z0-9+.-]*://)[^/\s@"'<>]+@`), "$1" + Redacted + "@"},
	{regexp.MustCompile(`[^\s"'/@:=]+:[^\s"'/@][^\s"'@]*@(tcp|unix)\(`), Redacted + "@$1("},
	// A journal outlasts an upgrade, and up to format 7 kine logged the whole object of a failed write.
	{regexp.MustCompile(`(?m)\b(error in (?:txn|put)) (?:compare|key):.*$`), "$1 " + Redacted},
	{valueInQuotes, withoutValue},
}

// Redact returns a text without private keys, tokens, the passwords in URLs, and the arguments of pods.
func Redact(text string) string { return RedactCommands(replace(text, patterns)) }

func replace(text string, list []pattern) string {
	for _, p := range list {
		text = p.match.ReplaceAllString(text, p.replacement)
	}
	return text
}
