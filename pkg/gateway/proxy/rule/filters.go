package rule

import (
	"fmt"
	"net/http"
	"net/textproto"

	"golang.org/x/net/http/httpguts"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

// filters are compiled filters of a rule or of one of its backends.
type filters struct {
	request, response []headerChange
	redirect          *redirect
	rewrites          []rewrite
	mirrors           []mirror
}

func (c *Compiler) filters(list []routing.Filter) (f filters, err error) {
	for _, filter := range list {
		switch {
		case filter.RequestHeaders != nil:
			f.request, err = addHeaderChange(f.request, filter.RequestHeaders)
		case filter.ResponseHeaders != nil:
			f.response, err = addHeaderChange(f.response, filter.ResponseHeaders)
		case filter.Redirect != nil:
			f.redirect, err = newRedirect(filter.Redirect)
		case filter.Rewrite != nil:
			w := rewrite{host: filter.Rewrite.Hostname}
			w.path, err = newPathChange(filter.Rewrite.Path)
			f.rewrites = append(f.rewrites, w)
		case filter.Mirror != nil:
			m := mirror{numerator: filter.Mirror.Numerator, denominator: max(filter.Mirror.Denominator, 1)}
			if m.target, err = c.target(&routing.Rule{BackendTimeout: mirrorTimeout}, &filter.Mirror.Backend); err == nil {
				m.forwardTo(&filters{})
				f.mirrors = append(f.mirrors, m)
			}
		}
		if err != nil {
			return f, err
		}
	}
	return f, nil
}

// headerChange is a routing.HeaderChange with canonical names.
type headerChange struct {
	set, add []header
	remove   []string
}

type header struct {
	name   string
	values []string // has one value
}

func addHeaderChange(list []headerChange, c *routing.HeaderChange) ([]headerChange, error) {
	var change headerChange
	for _, part := range []struct {
		from []routing.Header
		to   *[]header
	}{{c.Set, &change.set}, {c.Add, &change.add}} {
		for _, h := range part.from {
			if !httpguts.ValidHeaderFieldName(h.Name) || !httpguts.ValidHeaderFieldValue(h.Value) {
				return nil, fmt.Errorf("invalid header %q with the value %q", h.Name, h.Value)
			}
			*part.to = append(*part.to, header{textproto.CanonicalMIMEHeaderKey(h.Name), []string{h.Value}})
		}
	}
	for _, name := range c.Remove {
		change.remove = append(change.remove, textproto.CanonicalMIMEHeaderKey(name))
	}
	return append(list, change), nil
}

func (c *headerChange) apply(h http.Header) {
	for _, s := range c.set {
		h[s.name] = s.values
	}
	for _, a := range c.add {
		h[a.name] = append(h[a.name][:len(h[a.name]):len(h[a.name])], a.values...)
	}
	for _, name := range c.remove {
		delete(h, name)
	}
}
