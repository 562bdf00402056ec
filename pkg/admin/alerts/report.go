package alerts

import (
	"context"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/history/period"
	"github.com/kelp-project/kelp/pkg/admin/history/weekly"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/health"
)

const (
	day = 24 * time.Hour
	// The report is due on Mondays at this hour, in the time zone of the server.
	reportHour = 8
	// maxReportWaits is how often a report waits maxRetryPause for a current record.
	maxReportWaits = 2
	// The most bytes of a report: Discord accepts 2,000 characters, ntfy 4,096 bytes, and the others more.
	maxDiscordReport, maxTextReport, maxReport = 1950, 4000, 15_000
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
		open = append(open, a.state()+" "+a.subject()+" since "+a.Started.Format(time.DateOnly))
	}
	limit := maxReport
	switch to.format {
	case discord:
		limit = maxDiscordReport
	case config.AlertText:
		limit = maxTextReport
	}
	for lines := 150; ; lines-- {
		m := to.notice(s.Config.Node.Name, "weekly-report", weekly.Report(week, open, lines), now)
		if len(m.body) <= limit || lines == 0 {
			return m
		}
	}
}

// notice returns a message that is no alert. Alertmanager knows only alerts, and ends this one by itself.
func (r receiver) notice(server string, name health.Code, text string, now time.Time) message {
	if r.format == config.AlertAlertmanager {
		return r.message(server, []alert{{Code: name, Object: now.Format(time.DateOnly), Severity: "info", Cause: text, Server: server, Started: now}}, now)
	}
	return r.textMessage(server, func(escape func(string) string) string { return escape(text) })
}
