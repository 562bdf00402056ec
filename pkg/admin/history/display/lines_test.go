package display

import (
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/history/period"
	"github.com/kelp-project/kelp/pkg/admin/history/periodtest"
)

func TestSitesGoByTheirHostNames(t *testing.T) {
	site := func(name string, hosts ...string) period.Site {
		return period.Site{Thing: period.Thing{Name: "Ingress/shop/" + name}, Hosts: hosts}
	}
	titles := siteTitles([]period.Site{site("a", "*.a.test", "a.test"), site("b", "*"), site("c", "c.test"), site("d", "c.test"), site("e", "*", "*.e.test")})
	want := []string{"*.e.test", "a.test", "c.test (shop/c)", "c.test (shop/d)", "shop/b"}
	if got := slices.Sorted(maps.Values(titles)); !slices.Equal(got, want) {
		t.Errorf("got %q", got)
	}
}

func TestStatementNamesItsThingOnce(t *testing.T) {
	n := narratorOf(periodtest.Healthy(period.Query{}, 1))
	for cause, want := range map[string]string{
		"shop.example.com is down (503): no pod":     "shop.example.com is down (503): no pod",
		"Ingress shop/web answers with 503: no pod":  "shop.example.com answers with 503: no pod",
		"Deployment shop/web has no ready pod":       "shop.example.com is failing: Deployment shop/web has no ready pod",
		"www.shop.example.com redirects to: nowhere": "shop.example.com is failing: www.shop.example.com redirects to: nowhere",
	} {
		if got := n.describe(period.KindSite, "Ingress/shop/web", period.Failing, cause).Text; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestOutageAndItsCauseAreOneThing(t *testing.T) {
	v := period.View{Now: &period.Now{Attention: []period.Concern{
		{Kind: period.KindSite, Name: "Ingress/shop/web", Severity: period.Error, Text: "shop.test is down", CausedBy: "Deployment/shop/web"},
		{Kind: period.KindWorkload, Name: "Deployment/shop/web", Severity: period.Error, Text: "Deployment shop/web keeps crashing"},
	}}}
	if got := Of(v).Headline.Title; got != "1 thing needs attention" {
		t.Errorf("got %q", got)
	}
}

func TestIncidentIsOngoingOnlyOnEvidence(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*period.View)
		want   bool
	}{
		"it needs attention":     {func(*period.View) {}, true},
		"its end was missed":     {func(v *period.View) { v.Now.Attention = nil }, false},
		"the period has ended":   {func(v *period.View) { v.To = v.To.Add(-time.Minute) }, false},
		"the present is unknown": {func(v *period.View) { v.Now = nil }, false},
	} {
		v := periodtest.Broken(period.Query{})
		c.change(&v)
		if got := slices.ContainsFunc(Of(v).Timeline, func(e Entry) bool { return e.Ongoing }); got != c.want {
			t.Errorf("%s: ongoing is %t", name, got)
		}
	}
}
