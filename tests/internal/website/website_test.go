package website

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"
)

func TestOutageSpansFailedAndSlowRequests(t *testing.T) {
	t.Parallel()
	good, late, failed := Request{Took: time.Millisecond}, Request{Took: 3 * time.Second}, Request{Took: Timeout, Err: io.EOF}
	for want, log := range map[string]Log{
		"not measured":                               nil,
		"no failed or slow request":                  {good, good},
		"0.2 s; 1 failed":                            {good, failed, good},
		"0.8 s; 2 failed":                            {good, late, failed, good, failed, good},
		"0.6 s; none failed, the slowest took 3.0 s": {late, good, late, good},
	} {
		for i := range log {
			log[i].Sent = time.UnixMilli(200 * int64(i))
		}
		if got := log.Outage().String(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestPageOfAnotherSiteIsNoticedInBothTiers(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		status        int
		page          string
		failed, wrong bool
	}{
		{200, "shop stock ", false, false},
		{200, "blog ", true, true},
		{200, "shop blog ", true, true},
		{503, "no endpoints", true, false},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { http.Error(w, c.page, c.status) }))
		_, err := Target{Site: Site{Name: "shop", Backend: "stock"}, Address: server.Listener.Addr().String()}.Get(t.Context())
		server.Close()
		if (err != nil) != c.failed || errors.Is(err, ErrWrongPage) != c.wrong {
			t.Errorf("%d %q: the error is %v", c.status, c.page, err)
		}
	}
}
