package terminal

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/history/period"
	"github.com/kelp-project/kelp/pkg/internal/hint"
)

// ParseKind returns the kind that a word such as site or nodes names, or "".
func ParseKind(word string) period.Kind {
	switch kind := period.Kind(strings.TrimSuffix(strings.ToLower(word), "s")); kind {
	case period.KindSite, period.KindService, period.KindWorkload, period.KindClaim, period.KindNode:
		return kind
	case "volume", "pvc":
		return period.KindClaim
	}
	return ""
}

// Select returns the query for the arguments [KIND] [NAME].
func Select(args []string) (q period.Query, err error) {
	if len(args) > 0 {
		q.Kind = ParseKind(args[0])
	}
	if q.Kind != "" {
		args = args[1:]
	}
	if len(args) > 1 {
		return q, hint.New("kelp history takes a kind, a name or both", "the kinds are site, service, workload, claim and node: kelp history site shop/web")
	}
	q.Name = strings.Join(args, "")
	return q, nil
}

// ParseTime reads a date, a time or both in the zone of now, or seconds since 1970. A time without a date
// is the last such time up to now.
func ParseTime(text string, now time.Time) (time.Time, error) {
	for _, layout := range []string{time.RFC3339, time.DateTime, "2006-01-02T15:04:05", minuteLayout, "2006-01-02T15:04", time.DateOnly} {
		if t, err := time.ParseInLocation(layout, text, now.Location()); err == nil {
			return t, nil
		}
	}
	for _, layout := range []string{"15:04", time.TimeOnly} {
		clock, err := time.Parse(layout, text)
		if err != nil {
			continue
		}
		t := time.Date(now.Year(), now.Month(), now.Day(), clock.Hour(), clock.Minute(), clock.Second(), 0, now.Location())
		if t.After(now) {
			t = t.AddDate(0, 0, -1)
		}
		return t, nil
	}
	// A shorter number is more likely a duration that lacks its unit.
	if seconds, err := strconv.ParseUint(text, 10, 63); err == nil && len(text) == 10 {
		return time.Unix(int64(seconds), 0), nil
	}
	return time.Time{}, fmt.Errorf("%q is not a time such as 12h, 7d, 22:00, 2027-01-31 or '2027-01-31 22:00'", text)
}

// Points returns the number of values of a chart that fit into a line.
func Points(q period.Query) int {
	if q.Name != "" {
		return 50
	}
	return 25
}

// HasUnicode reports whether the environment promises block characters.
func HasUnicode(getenv func(string) string) bool {
	if term := getenv("TERM"); term == "dumb" || term == "linux" {
		return false
	}
	for _, name := range []string{"LC_ALL", "LC_CTYPE", "LANG"} {
		if locale := strings.ToLower(getenv(name)); locale != "" {
			return strings.Contains(locale, "utf-8") || strings.Contains(locale, "utf8")
		}
	}
	return false
}
