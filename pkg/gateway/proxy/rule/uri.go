package rule

import (
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/kelp-project/kelp/pkg/gateway/proxy/table"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

func redirectURL(r *routing.RedirectURL) (step, error) {
	pattern, err := routing.CompileExpression(r.Pattern, false)
	forGet, forOthers := http.StatusFound, http.StatusTemporaryRedirect
	if r.Permanent {
		forGet, forOthers = http.StatusMovedPermanently, http.StatusPermanentRedirect
	}
	return func(x *exchange) bool {
		old := x.variable("scheme") + "://" + x.r.Host + x.r.URL.RequestURI()
		switch location := pattern.ReplaceAllString(old, r.Replacement); {
		case location == old:
			return true
		case x.r.Method == http.MethodGet:
			return x.redirect(forGet, location)
		default:
			return x.redirect(forOthers, location)
		}
	}, err
}

func replacePath(r *routing.ReplacePath) (step, error) {
	pattern, err := routing.CompileExpression(r.Pattern, false)
	return func(x *exchange) bool {
		old := decodeUnreserved(x.r.URL.EscapedPath())
		return !pattern.MatchString(old) || x.setPath(pattern.ReplaceAllString(old, r.Replacement))
	}, err
}

// unreserved matches the encodings of letters, digits and -._~, which mean the same as the character.
var unreserved = regexp.MustCompile(`(?i)%(2[de]|3[0-9]|[46][1-9a-f]|[57][0-9a]|5f|7e)`)

func decodeUnreserved(path string) string {
	return unreserved.ReplaceAllStringFunc(path, func(encoded string) string {
		c, _ := strconv.ParseUint(encoded[1:], 16, 8) // matches the pattern
		return string(rune(c))
	})
}

// inQuery encodes the characters of a path with which a client could add parameters to a query.
var inQuery = strings.NewReplacer("&", "%26", "+", "%2B", ";", "%3B")

// setURI works like the directive rewrite of nginx with the flag break: only the first one applies.
func setURI(target routing.Template) step {
	text, dropQuery := strings.CutSuffix(string(target), "?")
	path, query, _ := strings.Cut(text, "?")
	return func(x *exchange) bool {
		if x.rewritten {
			return true
		}
		x.rewritten = true
		newPath := x.expand(routing.Template(path))
		for i, group := range x.groups {
			x.groups[i] = inQuery.Replace(group)
		}
		parts := []string{x.expand(routing.Template(query)), choose(dropQuery, "", x.r.URL.RawQuery)}
		x.r.URL.RawQuery = strings.Join(slices.DeleteFunc(parts, func(p string) bool { return p == "" }), "&")
		return x.setPath(newPath)
	}
}

// setPath replaces the path. With dot segments, such as from /app../x, it could lead out of its prefix.
func (x *exchange) setPath(escaped string) bool {
	setPath(x.r.URL, "/"+strings.TrimPrefix(escaped, "/"))
	return !table.HasDots(x.r.URL.Path) || x.reject(http.StatusBadRequest, routing.BadRequest)
}
