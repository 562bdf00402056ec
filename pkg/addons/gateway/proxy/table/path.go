package table

import (
	"net/url"
	"path"
	"strings"
)

// cleanPath returns the path that matches are compared with. Backends resolve dot segments and
// repeated slashes, so a request could otherwise avoid the rule for a path. It removes dot segments
// from the URL, too. Repeated slashes stay there, because some applications have URLs in their paths.
func cleanPath(u *url.URL) string {
	p := u.Path
	if p == "" {
		return "/"
	}
	if p[0] != '/' || !strings.Contains(p, "//") && !strings.Contains(p, "/.") {
		return p
	}
	clean := path.Clean(p)
	if clean != "/" && (strings.HasSuffix(p, "/") || strings.HasSuffix(p, "/.") || strings.HasSuffix(p, "/..")) {
		clean += "/"
	}
	for segment := range strings.SplitSeq(p, "/") {
		if segment == "." || segment == ".." {
			u.Path, u.RawPath = clean, ""
			break
		}
	}
	return clean
}
