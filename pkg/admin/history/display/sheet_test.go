package display

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/history/period"
	"github.com/kelp-project/kelp/pkg/admin/history/periodtest"
)

func TestHeadlineIsGreenOnlyWithEvidence(t *testing.T) {
	for name, c := range map[string]struct {
		now  *period.Now
		want period.State
	}{
		"no record": {nil, period.Unknown},
		"unchecked": {&period.Now{}, period.Unknown},
		"well":      {&period.Now{Well: true}, period.Ready},
		"warning":   {&period.Now{Well: true, Attention: []period.Concern{{Severity: period.Warning}}}, period.Degraded},
		"error":     {&period.Now{Attention: []period.Concern{{Severity: period.Error}}}, period.Failing},
	} {
		if got := Of(period.View{Now: c.now}).Headline; got.State != c.want {
			t.Errorf("%s: the headline is %v, want %s", name, got, c.want)
		}
	}
}

func TestFiguresWithoutRecordsAreNotZero(t *testing.T) {
	s := Of(period.View{Sites: []period.Site{{}}, Workloads: []period.Workload{{}}, Nodes: []period.Node{{}}, Claims: []period.Claim{{}}})
	for _, subject := range slices.Concat(s.Sites, s.Workloads, s.Nodes, s.Claims) {
		for _, f := range subject.Figures {
			if f.Value != "-" {
				t.Errorf("a %s without records has %v", subject.Kind, f)
			}
		}
	}
}

func TestShortListsHideNoTrouble(t *testing.T) {
	v := periodtest.Healthy(period.Query{}, 100)
	for i := 80; i < 100; i++ {
		v.Sites[i].State = period.Failing
		v.Workloads[i].State = period.Degraded
		v.Claims[i].State = period.Unknown
	}
	v.Workloads[50].MeanCPU = 2
	s := Of(v)
	for _, subject := range slices.Concat(s.Sites, s.Workloads, s.Claims) {
		if subject.Minor && subject.State != period.Ready {
			t.Errorf("a short list omits %s, which is %s", subject.Name, subject.State)
		}
	}
	if s.Workloads[50].Minor || !s.Workloads[51].Minor {
		t.Error("of two small workloads, a short list must have only the busy one")
	}
}

func TestSlowSitesAndMissingBackupsShowAmongMany(t *testing.T) {
	v := periodtest.Healthy(period.Query{}, 100)
	v.Sites[98].States[3] = period.Slow
	v.Sites[99].State = period.Slow
	v.Claims[98].State = ""
	v.Claims[99].LastBackup = time.Time{}
	s := Of(v)
	if s.Sites[0].Name != v.Sites[99].Name || s.Sites[1].Name != v.Sites[98].Name {
		t.Errorf("the first sites are %s and %s", s.Sites[0].Name, s.Sites[1].Name)
	}
	if !slices.Contains(s.Backups, Figure{"volumes with a backup", "98 of 99"}) {
		t.Errorf("the backups are %v", s.Backups)
	}
}

func TestFormats(t *testing.T) {
	for want, got := range map[string]string{
		"99.99%": Percent.Format(99.9999), "100%": Percent.Format(100), "1 ms": Milliseconds.Format(0.2), "2.5 s": Milliseconds.Format(2500),
		"0s": Seconds.Format(-1), "118m": Seconds.Format(7085), "2d": Seconds.Format(172900), "-1.0 KiB": change([]float64{2048, 1024}),
	} {
		if got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestUnknownNameSaysWhatTheViewLacks(t *testing.T) {
	v := period.View{Off: true, Missing: []period.Missing{{Server: "two"}}, Summed: []period.Summed{{Kind: period.KindSite, Limit: 200}}}
	err := CheckFound(period.Query{Name: "shop"}, v)
	for _, want := range []string{`"shop"`, "history.disable", "server two", "200 sites"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("the error lacks %s: %v", want, err)
		}
	}
}

func TestZoomKeepsTheGap(t *testing.T) {
	const day = 24 * time.Hour
	now := time.Now()
	for recorded, want := range map[time.Duration]time.Duration{0: day, time.Minute: 10 * time.Minute, time.Hour: time.Hour, 12 * time.Hour: day} {
		gap := period.Span{From: now.Add(-day), To: now.Add(-recorded)}
		source := Source(func(_ context.Context, q period.Query) (period.View, error) {
			v := periodtest.Healthy(q, 1)
			if v.From.Before(gap.To) {
				v.Gaps = []period.Span{{From: v.From, To: gap.To}}
			}
			return v, nil
		})
		v, err := source.Zoomed(t.Context(), period.Query{Until: now})
		if err != nil || v.To.Sub(v.From) != want || !slices.Equal(v.Gaps, []period.Span{gap}) {
			t.Errorf("with records of %s, the view has %s and the gaps %v: %v", recorded, v.To.Sub(v.From), v.Gaps, err)
		}
	}
}

func TestHeadlineNamesTheLongestOutage(t *testing.T) {
	v := periodtest.Healthy(period.Query{}, 2)
	v.Sites[1].Total.DownSeconds = 60
	if got := Of(v).Headline.Text; !strings.HasSuffix(got, "blog.example.com was down for 60s.") {
		t.Errorf("got %q", got)
	}
	v.Services[0].Total.DownSeconds = 540
	if got := Of(v).Headline.Text; !strings.HasSuffix(got, "Service shop/broker was down for 9m, and 1 more at times.") {
		t.Errorf("got %q", got)
	}
}

func TestSheetVouchesOnlyForWhatIsRecorded(t *testing.T) {
	v := periodtest.Healthy(period.Query{}, 1)
	v.Gaps = []period.Span{{From: v.From, To: v.Time(2)}, {From: v.Time(8), To: v.Time(8).Add(5 * time.Hour)}}
	v.Summed = []period.Summed{{Kind: period.KindClaim}}
	s := Of(v)
	if !strings.Contains(s.Headline.Text, "no records of 5h,") || s.Backups[2].Label != "largest volumes with a backup" {
		t.Errorf("headline: %v; backups: %v", s.Headline, s.Backups)
	}
}
