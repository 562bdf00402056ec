package display

import (
	"cmp"
	"slices"
	"strings"

	"github.com/kelp-project/kelp/pkg/admin/history/period"
)

// shortSiteList is shortList for sites, of which people want to see more.
const shortSiteList = 20

// sites puts those first that have trouble now, then those that were down longest, then those that were slow.
func sites(v period.View) (list []Subject) {
	sorted := slices.SortedStableFunc(slices.Values(v.Sites), func(a, b period.Site) int {
		return cmp.Or(trouble(b.Thing)-trouble(a.Thing), cmp.Compare(b.Total.DownSeconds, a.Total.DownSeconds), slowSteps(b)-slowSteps(a))
	})
	titles := siteTitles(v.Sites)
	for i, site := range sorted {
		s := subjectOf(period.KindSite, site.Thing)
		if host := mainHost(site); host != "" {
			others := slices.DeleteFunc(slices.Clone(site.Hosts), func(name string) bool { return name == host })
			s.Title = titles[site.Name]
			s.Subtitle = strings.TrimSuffix(objectOf(s.Kind, s.Name)+", also "+strings.Join(others, ", "), ", also ")
		}
		s.Minor = i >= shortSiteList && trouble(site.Thing) == 0
		s.Figures = siteFigures(site)
		s.Charts = []Chart{
			{Title: "response time", Unit: Milliseconds, Lines: []Line{{Label: "95th percentile", Values: site.P95}, {Label: "median", Values: site.Median}}},
			chartOf("availability", Percent, 100, site.Availability),
			{Title: "requests", Unit: Count, Lines: []Line{{Label: "requests", Values: site.Requests}, {Label: "failed", Values: site.Failures, Bad: true}}},
		}
		list = append(list, s)
	}
	return list
}

func slowSteps(site period.Site) (count int) {
	for _, state := range site.States {
		if state == period.Slow {
			count++
		}
	}
	return count
}

func siteFigures(site period.Site) []Figure {
	total := site.Total
	return append(uptimeFigures(total.Uptime()), []Figure{
		{"requests", Count.ifRecorded(site.Requests, float64(total.Requests))},
		{"failed", Count.ifRecorded(site.Requests, float64(total.Failures))},
		{"median", Milliseconds.ifRecorded(site.Median, total.Median)},
		{"p95", Milliseconds.ifRecorded(site.P95, total.P95)},
	}...)
}
