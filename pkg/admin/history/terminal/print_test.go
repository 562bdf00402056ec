package terminal

import (
	"math"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/history/display"
	"github.com/kelp-project/kelp/pkg/admin/history/period"
	"github.com/kelp-project/kelp/pkg/admin/history/periodtest"
	"github.com/kelp-project/kelp/pkg/internal/golden"
)

var morning = time.Date(2027, 1, 31, 8, 0, 0, 0, time.FixedZone("CET", 3600))

func printed(t *testing.T, q period.Query, v period.View, style Style) string {
	t.Helper()
	var out strings.Builder
	style.Zone = morning.Location()
	if err := Print(&out, q, v, style); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

func TestScreens(t *testing.T) {
	q := period.Query{Until: morning.UTC(), Points: 24}
	golden.Check(t, "empty.golden", []byte(printed(t, q, periodtest.Empty(q), Style{})))
	golden.Check(t, "cluster.golden", []byte(printed(t, q, periodtest.Broken(q), Style{})))

	q = period.Query{Until: morning.UTC(), Points: 48, Name: "wiki/web"}
	v := periodtest.Broken(q)
	v.Sites = v.Sites[2:3]
	v.Workloads = v.Workloads[2:3]
	v.Services = nil
	v.Nodes = nil
	v.Claims = nil
	golden.Check(t, "site.golden", []byte(printed(t, q, v, Style{Unicode: true})))
}

func TestTextStaysPlainASCII(t *testing.T) {
	unsafe := regexp.MustCompile(`[^\n\x20-\x7e]|\nforged`)
	for _, q := range []period.Query{{}, {Kind: period.KindSite}, {Name: "web"}} {
		out := printed(t, q, periodtest.WithText(q, "é…\x1b[2J\r\t\f\xff\nforged"), Style{})
		if unsafe.MatchString(out) || !strings.Contains(out, `\u001b[2J`) {
			t.Errorf("%+v prints %q", q, out)
		}
	}
}

func TestChartTellsGapsAndSmallChanges(t *testing.T) {
	line := display.Line{Values: period.Series{100, 99.9, math.NaN(), 0, 0.1}}
	if got := (screen{}).spark(line, 100); got != "|#* _.|" {
		t.Errorf("the chart is %s", got)
	}
}

func TestBackupsDoNotPushOutAFailure(t *testing.T) {
	v := periodtest.Healthy(period.Query{}, 1)
	v.Events = slices.Repeat(v.Events, 100)
	v.Events[0] = period.Event{Time: v.From, Type: period.EventBackup, Severity: period.Error, Text: "the bucket is gone"}
	if out := printed(t, period.Query{}, v, Style{}); !strings.Contains(out, "the bucket is gone") || !strings.Contains(out, "and 40 more") {
		t.Errorf("the short timeline is wrong:\n%s", out)
	}
	if got := strings.Count(printed(t, period.Query{}, v, Style{Wide: true}), "saved a snapshot"); got != 99 {
		t.Errorf("the wide timeline has %d of 99 backups", got)
	}
}

func TestUnicodeFollowsTheLocale(t *testing.T) {
	for _, c := range []struct {
		env  map[string]string
		want bool
	}{
		{nil, false},
		{map[string]string{"LANG": "de_DE.UTF-8"}, true},
		{map[string]string{"LANG": "C.utf8", "LC_ALL": "C"}, false},
		{map[string]string{"LANG": "C.utf8", "TERM": "dumb"}, false},
	} {
		if got := HasUnicode(func(name string) string { return c.env[name] }); got != c.want {
			t.Errorf("%v: got %t", c.env, got)
		}
	}
}
