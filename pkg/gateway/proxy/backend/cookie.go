package backend

import (
	"net/http"

	"github.com/kelp-project/kelp/pkg/gateway/routing"
)

var sameSite = map[string]http.SameSite{"None": http.SameSiteNoneMode, "Lax": http.SameSiteLaxMode, "Strict": http.SameSiteStrictMode}

// stick sets the cookie that leads to the endpoint, unless the client has it.
func (u *Upstream) stick(r *http.Request, response *http.Response, e *Endpoint) *http.Response {
	if u.rule.StickyCookie == "" || u.fixed != nil || u.Sticky(r) == e {
		return response
	}
	a := u.rule.CookieAttributes
	if a == nil {
		a = &routing.Cookie{Path: "/", HTTPOnly: true, SameSite: "Lax"}
	}
	cookie := http.Cookie{
		Name: u.rule.StickyCookie, Value: e.ID, Path: a.Path, Domain: a.Domain, MaxAge: a.MaxAge, HttpOnly: a.HTTPOnly, Secure: a.Secure, SameSite: sameSite[a.SameSite],
	}
	response.Header.Add("Set-Cookie", cookie.String())
	return response
}

// Sticky returns the endpoint that a cookie of the client names, or nil. A client can have several
// cookies with the same name, from the rules for shorter paths.
func (u *Upstream) Sticky(r *http.Request) *Endpoint {
	if u.rule.StickyCookie == "" || u.set == nil {
		return nil
	}
	for _, cookie := range r.CookiesNamed(u.rule.StickyCookie) {
		if e := u.set.Find(cookie.Value); e != nil {
			return e
		}
	}
	return nil
}
