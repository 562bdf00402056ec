package alerts

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/history/period"
	"github.com/kelp-project/kelp/pkg/admin/history/record"
	"github.com/kelp-project/kelp/pkg/admin/issue"
	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/health"
)

var shop = objects.Name{Kind: "Ingress", Namespace: "shop", Name: "web"}

// trackMinutes returns the records after one minute for each letter: f is a failing site, r a ready one, u one that
// could not be checked, g one that is gone, t one that tries again, and b a list that lacks it because of an error.
func trackMinutes(minutes string, summary func() string) (list []period.Incident) {
	l := ledger{}
	records := map[time.Time]period.Incident{}
	for i, letter := range minutes {
		v := view{observation: observation{survey: survey{Checked: []health.Code{issue.SiteDown}}}}
		states := map[record.Key]period.State{}
		var issues []issue.Issue
		switch key := record.KeyOf(issue.Site, shop); letter {
		case 'f':
			issues = append(issues, issue.Has(issue.Site, shop, issue.Failing).Raise(issue.SiteDown, health.Error, summary(), ""))
			states[key] = period.Failing
		case 'r':
			states[key] = period.Ready
		case 'u':
			states[key] = period.Unknown
		case 't':
			v.survey.Undecided = []issue.Issue{issue.Undecided(issue.SiteDown, shop.ID())}
		case 'b':
			v.survey.Checked = nil
		}
		l.track(v, v.only(issues, nil), states, time.Unix(int64(60*(i+1)), 0))
		for _, a := range l {
			records[a.Started] = a.record()
		}
	}
	return slices.SortedFunc(maps.Values(records), func(a, b period.Incident) int { return a.Start.Compare(b.Start) })
}

func spans(list []period.Incident) (text string) {
	for _, in := range list {
		text += fmt.Sprintf("%d-%d%s ", in.Start.Unix()/60, max(in.End.Unix(), 0)/60, in.After)
	}
	return strings.TrimSpace(text)
}

func TestIncidentEndsOnlyOnEvidence(t *testing.T) {
	t.Parallel()
	for minutes, want := range map[string]string{"rfr": "2-3ready", "ffuufr": "1-6ready", "fub": "1-0", "ftf": "1-0", "fbg": "1-3", "frf": "1-2ready 3-0"} {
		if got := spans(trackMinutes(minutes, func() string { return "is down" })); got != want {
			t.Errorf("%s: got %q, want %q", minutes, got, want)
		}
	}
}

func TestRewordedMessageChangesNoIncident(t *testing.T) {
	t.Parallel()
	for seed := range uint64(200) {
		r := rand.New(rand.NewPCG(seed, 0))
		var minutes string
		for range 20 {
			minutes += string("fffrugb"[r.IntN(7)])
		}
		words := []string{"ready", "failing: 3 of 4", "alert site-down has ended", "no longer needs attention", "container web"}
		reworded := trackMinutes(minutes, func() string { return words[r.IntN(len(words))] })
		if got, want := spans(reworded), spans(trackMinutes(minutes, func() string { return "is down" })); got != want {
			t.Fatalf("%s: got %q, want %q", minutes, got, want)
		}
	}
}
