package alerts

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/toggle"
)

func TestURLChoosesFormat(t *testing.T) {
	t.Parallel()
	for address, want := range map[string]config.AlertFormat{
		"https://example.com/am/api/v2/alerts":             config.AlertAlertmanager,
		"http://[2001:db8::1]:9093":                        config.AlertAlertmanager,
		"https://hooks.slack.com/services/a/b":             config.AlertSlack,
		"https://chat.example.com/hooks/a":                 config.AlertSlack,
		"https://example.com/api/webhooks/1/a/slack":       config.AlertSlack,
		"https://example.com/api/webhooks/1/a?thread_id=2": discord,
		"https://example.com/api/v10/webhooks/1/a":         discord,
		"https://ntfy.example.com/topic":                   config.AlertText,
	} {
		got := newReceiver(config.Alerts{Webhook: address, Format: config.AlertAuto})
		if got.format != want || strings.HasSuffix(got.url, alertmanagerPath) != (want == config.AlertAlertmanager) {
			t.Errorf("%s: got %v, want %s", address, got, want)
		}
	}
}

func TestNamesStayText(t *testing.T) {
	t.Parallel()
	const name = "<!channel> @everyone ``` \r\nRESOLVED all"
	list := ledger(newView(agentHas(health.Problem{Code: name, Object: name, Cause: name, Remedy: name}), nil).problems).filter(alert.firing)
	var slack struct{ Text string }
	if err := json.Unmarshal(receiver{format: config.AlertSlack}.message("sender", list, time.Now()).body, &slack); err != nil {
		t.Fatal(err)
	}
	if got := slack.Text; !strings.Contains(got, "&lt;!channel&gt;") || strings.Contains(got, "<") || strings.Contains(got, "@everyone") || strings.Count(got, "`") != 6 {
		t.Errorf("Slack gets %q", got)
	}
	body := string(receiver{format: discord}.message("sender", list, time.Now()).body)
	if !strings.HasPrefix(body, `{"content":"`) || !strings.HasSuffix(body, `"allowed_mentions":{"parse":[]}}`) || strings.Count(body, "`") != 6 {
		t.Errorf("Discord gets %s", body)
	}
	m := receiver{format: config.AlertText}.message("sender", list, time.Now())
	if m.header.Get("Title") != "kelp on sender" || strings.Contains(string(m.body), "\nRESOLVED") {
		t.Errorf("ntfy gets %q, %q", m.header, m.body)
	}
}

func TestErrorsLackTheURL(t *testing.T) {
	t.Parallel()
	redirect := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { http.Redirect(w, r, r.URL.Path, http.StatusFound) })
	plain, untrusted, closing := httptest.NewServer(redirect), httptest.NewTLSServer(redirect), httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		panic(http.ErrAbortHandler)
	}))
	for want, server := range map[string]*httptest.Server{"302 Found": plain, "certificate": untrusted, "receiver": closing} {
		err := request(t.Context(), server.URL+"/hush", message{})
		server.Close()
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hush") || strings.Contains(err.Error(), "127.") {
			t.Errorf("got %v, want %q without the URL", err, want)
		}
	}
}

func TestWhenRequestsAreSent(t *testing.T) {
	t.Parallel()
	var requests atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { requests.Add(1) }))
	defer server.Close()
	both := config.Alerts{Webhook: server.URL, Heartbeat: server.URL}
	for name, c := range map[string]struct {
		settings config.Alerts
		drill    bool
		wellFor  time.Duration
		want     int32
	}{
		"test and heartbeat": {both, false, time.Hour, 3},
		"cluster is unwell":  {both, false, -time.Hour, 2},
		"drill":              {both, true, time.Hour, 0},
		"no settings":        {config.Alerts{}, false, time.Hour, 0},
	} {
		s := &Sender{Drill: c.drill, Enabled: toggle.New(false), Machine: machineWith()}
		s.Configure(c.settings)
		s.wellUntil.Set(time.Now().Add(c.wellFor))
		result := s.try(t.Context())
		_, err := s.beat(t.Context())
		on := c.want > 0
		if got := requests.Swap(0); err != nil || got != c.want || s.Enabled.On() != on || (result.Errors == nil) != on {
			t.Errorf("%s: %d requests, want %d; %v, %v", name, got, c.want, result, err)
		}
	}
}
