package rule

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/kelp-project/kelp/pkg/gateway/proxy/table"
	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// pathChange is a compiled routing.PathChange.
type pathChange struct {
	*routing.PathChange
	pattern *routing.Expression
}

func newPathChange(c *routing.PathChange) (*pathChange, error) {
	if c == nil {
		return nil, nil //nolint:nilnil // no change
	}
	compiled := &pathChange{PathChange: c}
	if c.Pattern != "" {
		var err error
		if compiled.pattern, err = routing.CompileExpression(c.Pattern, false); err != nil {
			return nil, fmt.Errorf("invalid regular expression %q: %w", c.Pattern, err)
		}
	}
	return compiled, nil
}

// apply returns the changed path. The prefix is what the rule matched.
func (c *pathChange) apply(path, prefix string) string {
	switch {
	case c.Prefix != nil:
		if path = strings.TrimSuffix(*c.Prefix, "/") + strings.TrimPrefix(path, prefix); path == "" || path[0] != '/' {
			path = "/" + path
		}
	case c.pattern != nil && c.Full != nil:
		if path = c.pattern.ReplaceAllString(path, *c.Full); path == "" || path[0] != '/' {
			path = "/" + path
		}
	case c.Full != nil:
		return *c.Full
	}
	return path
}

// rewrite changes a request for the backend.
type rewrite struct {
	host string
	path *pathChange
}

func (w *rewrite) apply(r *http.Request, m *table.Match) {
	if w.host != "" {
		r.Host = w.host
	}
	if w.path != nil {
		setPath(r.URL, w.path.apply(r.URL.EscapedPath(), m.Prefix))
	}
}

// setPath sets an escaped path.
func setPath(u *url.URL, escaped string) {
	if path, err := url.PathUnescape(escaped); err == nil {
		u.Path, u.RawPath = path, table.Escape(escaped)
	} else {
		u.Path, u.RawPath = escaped, ""
	}
}
