package alerts

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/kelp-project/kelp/pkg/admin/history/period"
	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/datastore/kine/kinetest"
	"github.com/kelp-project/kelp/pkg/health"
)

// tended is a webhook whose sender restarts before each pass.
type tended struct {
	*Sender
	down   atomic.Bool
	bodies chan string
	alerts ledger
}

// friday is three days before a report is due.
var friday = time.Date(2026, 2, 27, reportHour, 0, 0, 0, time.UTC)

func manySites(context.Context, period.Query) (period.View, error) {
	v := period.View{Now: &period.Now{Conclusion: "all is well"}}
	v.Nodes = []period.Node{{Thing: period.Thing{Name: "a"}, Version: "v1.2", Disks: []period.Disk{{Dir: "/data", UsedBytes: 1 << 29, SizeBytes: 1 << 30}}}}
	for i := range 120 {
		v.Sites = append(v.Sites, period.Site{Thing: period.Thing{Name: fmt.Sprint("Ingress/shop/```web-", i)}, Total: period.SiteTotals{Availability: new(100 - float64(i)/2)}})
	}
	return v, nil
}

func newTended(t *testing.T, disableReport bool) *tended {
	connect := kinetest.Start(t)
	documents := state.New(state.Options{Connect: func() (*clientv3.Client, error) { return connect(), nil }})
	w := &tended{Sender: &Sender{Documents: documents, History: manySites}, bodies: make(chan string, 100), alerts: ledger{}}
	server := httptest.NewServer(http.HandlerFunc(func(response http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if w.down.Load() {
			response.WriteHeader(http.StatusGone)
		} else {
			w.bodies <- string(body)
		}
	}))
	t.Cleanup(server.Close)
	w.settings.Set(config.Alerts{Webhook: server.URL, DisableReport: disableReport})
	return w
}

// pass reports whether the webhook stops the heartbeat, so long after friday.
func (w *tended) pass(ctx context.Context, after time.Duration) bool {
	var hook webhook
	var out outbox
	now := friday.Add(after)
	settings, _, _ := w.settings.Peek()
	hook.load(ctx, w.Documents)
	_ = out.deliver(ctx, "one", newReceiver(settings), w.alerts, now)
	_ = w.tend(ctx, &hook, &out, w.alerts, now)
	return hook.dead(now)
}

func TestReportIsSentOnceAWeek(t *testing.T) {
	for disabled, want := range map[bool]int{false: 3, true: 0} {
		w := newTended(t, disabled)
		for after := time.Duration(0); after < 21*day; after += 5 * time.Hour {
			w.pass(t.Context(), after)
		}
		if len(w.bodies) != want {
			t.Errorf("disabled is %v: %d reports in three weeks", disabled, len(w.bodies))
		}
	}
}

func TestReportFitsEachReceiverAndHasTheWorst(t *testing.T) {
	s := &Sender{History: manySites}
	open := ledger{"": {Code: health.DiskLow, Severity: health.Warning}}
	for address, limit := range receiverLimits {
		to := newReceiver(config.Alerts{Webhook: address})
		body := string(s.weeklyReport(t.Context(), to, open, friday).body)
		for _, part := range []string{"web-119 40.5%", "WARNING disk-low", "no snapshot", "/data on a: 50% of 1.0 GiB used", "v1.2 on a"} {
			if !strings.Contains(body, part) || len(body) > limit {
				t.Errorf("%s: want %q within %d bytes: %s", address, part, limit, body)
			}
		}
		hasBlock := to.format == discord || to.format == config.AlertSlack
		if hasBlock && strings.Count(body, "```") != 2 {
			t.Errorf("%s: a name ends the code block", address)
		}
	}
}

func TestWebhookThatFailsForAnHourStopsTheHeartbeat(t *testing.T) {
	for _, withReport := range []bool{true, false} {
		w := newTended(t, !withReport)
		w.pass(t.Context(), 0)
		w.down.Store(true)
		if !withReport {
			w.alerts.put(alert{Code: health.DiskLow, Severity: health.Warning}, friday)
		}
		got := []bool{w.pass(t.Context(), 3*day), w.pass(t.Context(), 3*day+59*time.Minute), w.pass(t.Context(), 3*day+time.Hour)}
		clear(w.alerts)
		got = append(got, w.pass(t.Context(), 5*day))
		w.down.Store(false)
		got = append(got, w.pass(t.Context(), 6*day))
		if !slices.Equal(got, []bool{false, false, true, true, false}) || len(w.bodies) != 1 {
			t.Errorf("withReport is %v: stopped %v, with %d messages", withReport, got, len(w.bodies))
		}
	}
}

func TestMissedReportWaitsForTheFirstRecord(t *testing.T) {
	for firstRecord, want := range map[time.Duration]string{2 * time.Minute: "v1.2 on a", day: "could not check"} {
		w := newTended(t, false)
		w.pass(t.Context(), 0)
		w.History = func(context.Context, period.Query) (period.View, error) { return period.View{}, nil }
		settings, _, _ := w.settings.Peek()
		var hook webhook
		hook.load(t.Context(), w.Documents)
		for uptime := time.Duration(0); uptime < time.Hour; uptime += time.Minute {
			if uptime == firstRecord {
				w.History = manySites
			}
			_ = w.tend(t.Context(), &hook, &outbox{to: newReceiver(settings)}, w.alerts, friday.Add(4*day+uptime))
		}
		if len(w.bodies) != 1 || !strings.Contains(<-w.bodies, want) {
			t.Errorf("with the first record after %s, want one report with %q", firstRecord, want)
		}
	}
}
