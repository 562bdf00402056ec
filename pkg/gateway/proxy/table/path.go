package table

import (
	"fmt"
	"net/url"
	"path"
	"strings"
)

// cleanPath returns the path that matches are compared with. Backends resolve dot segments and
// repeated slashes, so a request could otherwise avoid the rule for a path. It removes dot segments
// from the URL, too. Repeated slashes stay there, because some applications have URLs in their paths.
//
// Dots next to an encoded slash, as in a%2F..%2Fb, stay as well: only some backends resolve them. Then
// other is the path for the remaining backends, and both must lead to the same rule.
func cleanPath(u *url.URL) (clean, other string) {
	u.RawPath = Escape(u.RawPath) // otherwise Go would ignore it, and decode %2F
	if u.Path == "" {
		return "/", ""
	}
	if u.Path[0] != '/' || !strings.Contains(u.Path, "//") && !strings.Contains(u.Path, "/.") {
		return u.Path, ""
	}
	if escaped := encodedDots.Replace(u.EscapedPath()); HasDots(escaped) {
		u.RawPath = Resolve(escaped)
		u.Path, _ = url.PathUnescape(u.RawPath) // EscapedPath returns a valid encoding
	}
	if HasDots(u.Path) {
		other = u.Path
		for strings.Contains(other, "//") {
			other = strings.ReplaceAll(other, "//", "/")
		}
	}
	return Resolve(u.Path), other
}

var encodedDots = strings.NewReplacer("%2e", ".", "%2E", ".")

// Resolve returns a path without dot segments and repeated slashes.
func Resolve(p string) string {
	clean := path.Clean("/" + p)
	if clean != "/" && (strings.HasSuffix(p, "/") || strings.HasSuffix(p, "/.") || strings.HasSuffix(p, "/..")) {
		clean += "/"
	}
	return clean
}

// HasDots reports whether a path has the segment . or .. .
func HasDots(p string) bool {
	for segment := range strings.SplitSeq(p, "/") {
		if segment == "." || segment == ".." {
			return true
		}
	}
	return false
}

// Escape encodes the characters that a path must not contain. What is encoded stays as it is.
func Escape(p string) string {
	invalid := func(c rune) bool { return c <= ' ' || c > '~' || strings.ContainsRune("\"#<>?\\^`{|}", c) }
	if !strings.ContainsFunc(p, invalid) {
		return p
	}
	var escaped []byte
	for _, c := range []byte(p) {
		if invalid(rune(c)) {
			escaped = fmt.Appendf(escaped, "%%%02X", c)
		} else {
			escaped = append(escaped, c)
		}
	}
	return string(escaped)
}
