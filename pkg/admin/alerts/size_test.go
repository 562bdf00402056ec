package alerts

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/kelp-project/kelp/pkg/admin/history/period"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/upgrade/updates"
)

// receiverLimits has the size that each kind of receiver accepts, by URL. Alertmanager has no limit.
var receiverLimits = map[string]int{
	"https://example.com/api/webhooks/1/a":       2000,
	"https://example.com/api/webhooks/1/a/slack": 2000,
	"https://hooks.slack.com/services/a/b":       4000,
	"https://ntfy.example.com/topic":             4096,
	"https://example.com/api/v2/alerts":          1 << 20,
}

func TestLongTextsFitEachReceiver(t *testing.T) {
	t.Parallel()
	long := "start " + strings.Repeat("<a> & ü ", 2000) + "end"
	s := &Sender{History: func(context.Context, period.Query) (period.View, error) {
		return period.View{Now: &period.Now{Conclusion: long}}, nil
	}}
	for address, limit := range receiverLimits {
		to := newReceiver(config.Alerts{Webhook: address})
		for kind, m := range map[string]message{
			"notice": to.noticeOfUpdate("one", updates.Notice{Text: long}, friday),
			"report": s.weeklyReport(t.Context(), to, ledger{}, friday),
		} {
			body := string(m.body)
			if len(body) > limit || !strings.Contains(body, "start ") || !strings.Contains(body, "end") {
				t.Errorf("%s: want the start and the end of the %s within %d bytes, got %d", address, kind, limit, len(body))
			}
		}
	}
}

func TestManyAlertsFitDiscord(t *testing.T) {
	t.Parallel()
	var list []alert
	for i := range 200 {
		list = append(list, alert{Code: health.Code(fmt.Sprint("code-", i)), Severity: health.Warning, Cause: "<a> & <b>"})
	}
	longestName := strings.Repeat("a", 253)
	for _, format := range []config.AlertFormat{discord, config.AlertSlack} {
		var got struct{ Content, Text string }
		if err := json.Unmarshal(receiver{format: format}.message(longestName, list, friday).body, &got); err != nil {
			t.Fatal(err)
		}
		if size := utf8.RuneCountInString(got.Content + got.Text); size > 2000 {
			t.Errorf("%s: the text has %d characters", format, size)
		}
	}
}
