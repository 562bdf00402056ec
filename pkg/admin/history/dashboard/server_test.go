package dashboard

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/history/display"
	"github.com/kelp-project/kelp/pkg/admin/history/period"
	"github.com/kelp-project/kelp/pkg/admin/history/periodtest"
)

const markup = `</script><!--<img src=x>{{script}}`

func withMarkup(_ context.Context, q period.Query) (period.View, error) {
	return periodtest.WithText(q, markup), nil
}

func serve(t *testing.T) *Server {
	t.Helper()
	s, err := Listen(0, withMarkup)
	if err != nil {
		t.Fatal(err)
	}
	var serving sync.WaitGroup
	serving.Go(func() {
		if err := s.Serve(t.Context()); err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(serving.Wait)
	return s
}

func TestPageIsOnLoopbackWithANewKey(t *testing.T) {
	s := serve(t)
	if !regexp.MustCompile(`^http://127\.0\.0\.1:\d+/\w{26,}/$`).MatchString(s.URL()) || s.key == serve(t).key {
		t.Errorf("the URL is %s", s.URL())
	}
	response, err := http.Get(strings.TrimSuffix(s.URL(), "/"))
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	page, err := io.ReadAll(response.Body)
	if err != nil || !strings.Contains(string(page), "default-src 'none'") || response.Header.Get("Referrer-Policy") != "no-referrer" {
		t.Errorf("the page lacks a policy: %v, %v, %.300s", err, response.Header, page)
	}
}

func TestOnlyReadsWithKeyAndLocalHostAreServed(t *testing.T) {
	s := serve(t)
	for line, want := range map[string]int{
		"GET 127.0.0.1:80/KEY/":                          200,
		"GET localhost:9000/KEY/sheet?period=week":       200,
		"GET [::1]:9000/KEY/":                            200,
		"GET localhost/KEY/sheet?period=year":            400,
		"GET example.com/KEY/":                           403,
		"GET localhost.example.com/KEY/sheet?period=day": 403,
		"GET localhost/":                                 403,
		"GET localhost/sheet?period=day":                 403,
		"GET localhost/KEYx/sheet?period=day":            403,
		"GET localhost/KEY/page/main.js":                 404,
		"POST localhost/KEY/sheet?period=day":            405,
	} {
		method, target, _ := strings.Cut(strings.Replace(line, "KEY", s.key, 1), " ")
		response := httptest.NewRecorder()
		s.respond(response, httptest.NewRequest(method, "http://"+target, nil))
		if response.Code != want || strings.Contains(response.Body.String(), s.key) {
			t.Errorf("%s: got %d %.80q, want %d without the key", line, response.Code, response.Body, want)
		}
	}
}

func TestSavedPageHasAllPeriodsAsText(t *testing.T) {
	page, err := Save(t.Context(), withMarkup)
	if err != nil {
		t.Fatal(err)
	}
	_, saved, _ := strings.Cut(string(page), `type="application/json">`)
	saved, _, _ = strings.Cut(saved, "<")
	var sheets map[string]display.Sheet
	if err := json.Unmarshal([]byte(saved), &sheets); err != nil {
		t.Fatal(err)
	}
	for name, days := range map[string]int{"day": 1, "week": 7, "month": 30} {
		sheet := sheets[name]
		if int(sheet.To.Sub(sheet.From).Round(time.Hour).Hours()) != 24*days || sheet.Server != markup {
			t.Errorf("the %s is from %s to %s, of the server %q", name, sheet.From, sheet.To, sheet.Server)
		}
	}
}

func TestTunnelNamesTheLogin(t *testing.T) {
	s := serve(t)
	_, port, _ := strings.Cut(s.listener.Addr().String(), ":")
	for login, env := range map[string]map[string]string{
		"one":                    nil,
		"ann@one":                {"USER": "root", "SUDO_USER": "ann"},
		"-p 2222 root@192.0.2.1": {"USER": "root", "SSH_CONNECTION": "192.0.2.9 40000 192.0.2.1 2222"},
		"root@PUBLIC_ADDRESS":    {"USER": "root", "SSH_CONNECTION": "192.0.2.9 40000 172.31.0.5 22"},
		"ann@PUBLIC_ADDRESS":     {"USER": "ann", "SSH_CONNECTION": "192.0.2.9 40000 100.64.0.5 22"},
		"bob@PUBLIC_ADDRESS":     {"USER": "bob", "SSH_CONNECTION": "2001:db8::9 40000 fd00::5 22"},
		"root@10.0.0.5":          {"USER": "root", "SSH_CONNECTION": "192.168.0.9 40000 10.0.0.5 22"},
		"root@100.64.0.5":        {"USER": "root", "SSH_CONNECTION": "100.64.0.9 40000 100.64.0.5 22"},
	} {
		want := "ssh -L " + port + ":127.0.0.1:" + port + " -N " + login
		if got := s.Tunnel(func(name string) string { return env[name] }, "one"); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
