package alerts

import (
	"context"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/history/period"
	"github.com/kelp-project/kelp/pkg/admin/history/weekly"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

const (
	day = 24 * time.Hour
	// The report is due on Mondays at this hour, in the time zone of the server.
	reportHour = 8
	// maxReportWaits is how often a report waits maxRetryPause for a current record.
	maxReportWaits = 2
	// minNotice is the size in bytes below which a text is not shortened. It fits each receiver.
	minNotice = 100
)

// reportDue reports whether its hour has come since the last report. Two days must have passed, so that a
// leader in another time zone sends no second one.
func reportDue(last, now time.Time) bool {
	from := last.Add(2 * day).In(now.Location())
	due := time.Date(from.Year(), from.Month(), from.Day(), reportHour, 0, 0, 0, from.Location())
	for due.Weekday() != time.Monday || due.Before(from) {
		due = due.AddDate(0, 0, 1)
	}
	return !now.Before(due)
}

// lacksPresent reports whether the history has yet to judge the cluster, as after a start. A report would
// then have neither backups nor versions.
func (s *Sender) lacksPresent(ctx context.Context, now time.Time) bool {
	v, _ := s.History(ctx, period.Query{Since: now.Add(-time.Minute), Until: now}) // an empty view has no present
	return v.Now == nil && !v.Off
}

// weeklyReport returns the report with as many lines as the receiver takes.
func (s *Sender) weeklyReport(ctx context.Context, to receiver, l ledger, now time.Time) message {
	week, _ := s.History(ctx, period.Query{Since: now.Add(-7 * day), Until: now}) // an empty view says that nothing was checked
	week.To = now
	var open []string
	for _, a := range l.filter(alert.firing) {
		open = append(open, "since "+a.Started.Format(time.DateOnly)+": "+a.title()+" ["+a.kind()+"]")
	}
	const name = "weekly-report"
	server := s.Config.Node.Name
	for lines := 150; ; lines-- {
		text := weekly.Report(week, open, lines)
		if lines == 0 || to.accepts(to.wholeNotice(server, name, text, now)) {
			return to.notice(server, name, text, now)
		}
	}
}

// notice returns a message that is no alert. It omits the middle of a text that is too long for the receiver.
func (r receiver) notice(server string, name health.Code, text string, now time.Time) message {
	m := r.wholeNotice(server, name, text, now)
	for size := len(text); !r.accepts(m) && size > minNotice; size -= size / 10 {
		m = r.wholeNotice(server, name, printable.Shorten(text, size), now)
	}
	return m
}

// wholeNotice is notice without a limit. Alertmanager knows only alerts, and ends this one by itself.
func (r receiver) wholeNotice(server string, name health.Code, text string, now time.Time) message {
	if r.format == config.AlertAlertmanager {
		return r.message(server, []alert{{Code: name, Object: now.Format(time.DateOnly), Severity: info, Cause: text, Server: server, Started: now}}, now)
	}
	return r.textMessage(server, func(escape func(string) string) string { return escape(text) })
}
