package timeline

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/history/period"
)

var noon = time.Date(2026, 3, 2, 12, 0, 0, 0, time.UTC)

// viewOf reads lines with the first and last minute, the type, the state, the kind, the name, the code, the cause and the
// summary of an incident. A dash is an empty word. A crash is an event.
func viewOf(t *testing.T, lines string) (v period.View) {
	t.Helper()
	for line := range strings.Lines(strings.TrimSpace(lines)) {
		var in period.Incident
		var start, end time.Duration
		if _, err := fmt.Sscan(line, &start, &end, &in.Type, &in.State, &in.Kind, &in.Name, &in.Code, &in.CausedBy); err != nil {
			t.Fatalf("%q: %v", line, err)
		}
		in.Object = in.Name
		in.CausedBy = strings.Trim(in.CausedBy, "-")
		in.Summary = strings.Join(strings.Fields(line)[8:], " ")
		in.Start = noon.Add(start * time.Minute)
		if end > 0 {
			in.End = noon.Add(end * time.Minute)
		}
		if in.Type != period.EventCrash {
			v.Incidents = append(v.Incidents, in)
		}
		v.Events = append(v.Events, in.Events()...)
	}
	return v
}

func told(v period.View) (lines []string) {
	stories, others := Tell(v)
	for _, s := range stories {
		end := ""
		if !s.End.IsZero() {
			end = fmt.Sprint(s.End.Sub(noon).Minutes())
		}
		text := strings.Join(append([]string{s.Summary}, s.Details...), " | ")
		lines = append(lines, fmt.Sprintf("%v-%s %s: %s", s.Start.Sub(noon).Minutes(), end, s.Name, text)+strings.Repeat(" again", s.Returns))
	}
	for _, e := range others {
		lines = append(lines, fmt.Sprintf("%v %s: %s", e.Time.Sub(noon).Minutes(), e.Name, e.Text))
	}
	slices.Sort(lines)
	return lines
}

var stories = map[string]struct {
	records string
	want    []string
}{
	"a site with its workload, alerts, crash and recovery": {`
		0 0 crash - workload web - - exited with status 1
		0 4 alert - site git site-down web is down
		0 4 alert - workload web workload-down - crashes
		1 5 verdict failing site git site-down web is down
		1 5 verdict failing workload web workload-down - crashes
		5 9 verdict degraded workload web - - has restarted`,
		[]string{"0-5 git: is down | exited with status 1"}},
	"a workload that is not the cause": {`
		1 0 verdict failing site git site-down web-2 is down because of web
		1 0 verdict failing workload web workload-down - no image`,
		[]string{"1- git: is down because of web", "1- web: no image"}},
	"a workload that fails for longer than its site": {`
		1 2 verdict failing site git site-down web is down
		1 0 verdict failing workload web workload-down - no image`,
		[]string{"1- web: no image", "1-2 git: is down"}},
	"a failure that returns, and one much later": {`
		1 2 verdict failing site shop site-down - 3 requests failed
		4 6 verdict failing site shop site-down - 9 requests failed
		60 0 verdict failing site shop site-down - no pod`,
		[]string{"1-6 shop: 3 requests failed again", "60- shop: no pod"}},
	"a lasting warning beside other problems": {`
		0 90 verdict degraded node a disk-low - 9 GiB are free
		20 30 verdict degraded node a clock-drift - its clock is behind
		20 30 alert - node a clock-drift - its clock is behind
		40 45 verdict failing node a node-lost - it is lost
		40 46 verdict failing node a - - its member fails`,
		[]string{"0-90 a: 9 GiB are free", "20-30 a: its clock is behind", "40-46 a: it is lost | its member fails"}},
	"an alert and a crash without a change of state": {`
		1 7 alert - node a no-quorum - it is cut off
		2 0 crash - workload web - - was killed`,
		[]string{"1-7 a: it is cut off", "2 web: was killed"}},
}

func TestEachIncidentIsToldOnce(t *testing.T) {
	t.Parallel()
	for name, c := range stories {
		if got := told(viewOf(t, c.records)); !slices.Equal(got, c.want) {
			t.Errorf("%s:\ngot  %q\nwant %q", name, got, c.want)
		}
	}
}

func TestRewordedRecordsAreTheSameStories(t *testing.T) {
	t.Parallel()
	outline := func(v period.View) (lines []string) {
		for _, line := range told(v) {
			when, _, _ := strings.Cut(line, ":")
			lines = append(lines, when)
		}
		return lines
	}
	words := []string{"ready", "web", "git", "alert site-down has ended", "container web", "failing: 7"}
	for name, c := range stories {
		for seed := range uint64(50) {
			r := rand.New(rand.NewPCG(seed, 0))
			var reworded strings.Builder
			for line := range strings.Lines(strings.TrimSpace(c.records)) {
				fmt.Fprintln(&reworded, strings.Join(strings.Fields(line)[:8], " "), words[r.IntN(len(words))])
			}
			if got, want := outline(viewOf(t, reworded.String())), outline(viewOf(t, c.records)); !slices.Equal(got, want) {
				t.Fatalf("%s, seed %d: got %q, want %q", name, seed, got, want)
			}
		}
	}
}

func TestEventsOfFormat7ArePlainLines(t *testing.T) {
	t.Parallel()
	old := []period.Event{{Time: noon, Type: period.EventVerdict, Name: "shop", Text: "failing: no pod"}, {Time: noon, Type: period.EventVerdict, Name: "shop", Text: "ready"}}
	if stories, others := Tell(period.View{Events: old}); len(stories) > 0 || !slices.Equal(others, old) {
		t.Errorf("got %v and %v", stories, others)
	}
}
