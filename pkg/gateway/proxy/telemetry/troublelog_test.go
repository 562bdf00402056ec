package telemetry

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

type loggedRequest struct {
	route, target string
	status        int
	took          time.Duration
}

// troublesOf makes the requests while nobody reads the log, and then returns its lines.
func troublesOf(t *testing.T, requests ...loggedRequest) []string {
	m := NewMetrics()
	log := m.LogTroubles()
	for _, each := range requests {
		r := httptest.NewRequestWithContext(t.Context(), http.MethodGet, "http://shop.example.com"+each.target, nil)
		rec := m.Record(httptest.NewRecorder(), r, nil)
		rec.SetRoute(m.Route(each.route))
		rec.began = rec.began.Add(-each.took)
		r.URL.Path = "/rewritten"
		rec.WriteHeader(each.status)
		rec.Done()
	}
	ended, end := context.WithCancel(t.Context())
	end()
	var text strings.Builder
	log.Run(ended, &text)
	return strings.Fields(text.String())
}

func TestFailedAndSlowRequestsAreLoggedWithoutTokens(t *testing.T) {
	t.Parallel()
	lines := troublesOf(t,
		loggedRequest{"a", "/missing", http.StatusNotFound, -time.Hour},
		loggedRequest{"a", "/reset/0123456789abcdef/0123456789abcde?token=secret", http.StatusBadGateway, 0},
		loggedRequest{"a", "/key/12345678%2F12345678", http.StatusOK, time.Hour})
	want := []string{
		`"request":"failed","site":"shop.example.com","path":"/reset/*/0123456789abcde","status":502,`,
		`"request":"slow","site":"shop.example.com","path":"/key/*","status":200,"duration":36`,
	}
	if len(lines) != 2 || !strings.Contains(lines[0], want[0]) || !strings.Contains(lines[1], want[1]) {
		t.Errorf("got %q", lines)
	}
}

func TestFloodOfFailuresHidesNoOtherRequest(t *testing.T) {
	t.Parallel()
	var requests []loggedRequest
	for range 10 * totalBurst {
		requests = append(requests, loggedRequest{"a", "/", http.StatusBadGateway, 0})
	}
	lines := troublesOf(t, append(requests, loggedRequest{"a", "/slow", http.StatusOK, time.Hour}, loggedRequest{"b", "/other", http.StatusBadGateway, 0})...)
	if text := strings.Join(lines, "\n"); len(lines) >= totalBurst || !strings.Contains(text, "/slow") || !strings.Contains(text, "/other") {
		t.Errorf("got %d lines:\n%s", len(lines), text)
	}
}
