package certificates

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"k8s.io/client-go/kubernetes/fake"

	"github.com/kelp-project/kelp/pkg/config"
)

var nextYear = noon.Add(365 * day)

func viewAtNoon(server string, c certificate) view {
	settings := config.ACME{Email: "admin@example.com", Server: server}
	return view{now: noon, hosts: []host{{name: app}}, acme: settings, stored: map[string]certificate{app: c}}
}

func TestInternalCAReplacesOnlyItsOwnCertificateFromTheFuture(t *testing.T) {
	t.Parallel()
	ca, issue := newCA(t)
	for _, server := range []string{"", "https://acme"} {
		v := viewAtNoon(server, issue(nextYear, Status{Server: server}))
		v.ca = leafOf(ca.Cert)
		if _, replaced := v.certificates(); replaced != (server == "") {
			t.Errorf("from server %q: replaced is %t", server, replaced)
		}
	}
}

func TestFailureFromTheFutureDelaysNoOrder(t *testing.T) {
	t.Parallel()
	c := certificate{Status: Status{Failure: &Failure{Server: "https://acme", Retry: nextYear}}}
	v := viewAtNoon("https://acme", c)
	if at := v.orderTime(c); at.After(noon) {
		t.Errorf("the order waits until %s", at)
	}

	s := &acmeServer{limits: &limits{}}
	v.now = time.Now()
	s.limits.until.Store(v.now.Add(365 * day).Unix())
	c.Failure.Retry = s.notBefore()
	if at := v.orderTime(c); at.Before(v.now.Add(6 * day)) {
		t.Errorf("the server has asked for a long pause, and gets the next order at %s", at)
	}
}

func TestCertificateFromTheFutureIsOrderedAgainIfTheACMEServerAgrees(t *testing.T) {
	t.Parallel()
	_, issue := newCA(t)
	for _, test := range []struct {
		date    string
		ordered bool
	}{
		{noon.Format(http.TimeFormat), true},
		{nextYear.Format(http.TimeFormat), false},
		{"", false},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Date", test.date)
			w.WriteHeader(http.StatusNotFound)
		}))
		t.Cleanup(server.Close)
		v := viewAtNoon(server.URL, issue(nextYear, Status{Server: server.URL}))
		c := &Controller{client: fake.NewClientset(), renewals: map[string]renewInfo{}}
		c.askRenewal(t.Context(), v)
		v.suggested = c.suggested(v)
		if at := v.orderTime(v.stored[app]); at.After(noon) == test.ordered {
			t.Errorf("with the date %q, the order is due at %s", test.date, at)
		}
	}
}
