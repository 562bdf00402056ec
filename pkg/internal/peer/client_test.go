package peer

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestErrorsHaveOneKind(t *testing.T) {
	t.Parallel()
	respond := func(status int, body string) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) { http.Error(w, body, status) }
	}
	for name, c := range map[string]struct {
		handler http.HandlerFunc
		kind    error
		text    string
	}{
		"unknown to Go's router":   {http.NotFound, ErrUnsupported, "upgrade it"},
		"unknown to the API":       {respond(404, `{"kind":"Status","message":"path not found","code":404}`), ErrUnsupported, "upgrade it"},
		"unknown to an old tunnel": {respond(405, "only CONNECT is allowed"), ErrUnsupported, "upgrade it"},
		"missing object":           {respond(404, "no such repository"), ErrNotFound, "no such repository"},
		"rejected":                 {respond(403, `{"error":"token\nexpired"}`), nil, "token expired"},
		"no reason":                {respond(502, ""), nil, "502 Bad Gateway"},
		"cut off":                  {broken, ErrUnreachable, "read response of 127.0.0.1"},
		"no response":              {func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }, ErrUnreachable, "EOF"},
	} {
		server := httptest.NewServer(c.handler)
		err := New(server.URL, nil, 0).Call(t.Context(), http.MethodGet, "/secret-grant", nil, nil)
		server.Close()
		if err == nil || !strings.Contains(err.Error(), c.text) || strings.Contains(err.Error(), "secret-grant") {
			t.Errorf("%s: got %v, want %q without the path", name, err, c.text)
		}
		for _, kind := range []error{ErrUnreachable, ErrUnsupported, ErrNotFound} {
			if errors.Is(err, kind) != (kind == c.kind) {
				t.Errorf("%s: errors.Is(%q, %q) is %t", name, err, kind, errors.Is(err, kind))
			}
		}
	}
}

func TestCallSendsTokenAndJSON(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") == "Bearer token" {
			_, _ = io.Copy(w, r.Body)
		}
	}))
	defer server.Close()
	client := New(server.URL, nil, 0)
	client.Token = "token"
	var echo string
	if err := client.Call(t.Context(), http.MethodPost, "/", "hello", &echo); err != nil || echo != "hello" {
		t.Errorf("got %q and %v", echo, err)
	}
}
