package timeline

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/history/period"
)

var noon = time.Date(2026, 3, 2, 12, 0, 0, 0, time.UTC)

// eventsOf reads lines with the minute, severity, type, kind, name and text of an event. The texts are those
// that format 6 has stored.
func eventsOf(t *testing.T, lines string) (events []period.Event) {
	t.Helper()
	for line := range strings.Lines(strings.TrimSpace(lines)) {
		var e period.Event
		var minute time.Duration
		if _, err := fmt.Sscan(line, &minute, &e.Severity, &e.Type, &e.Kind, &e.Name); err != nil {
			t.Fatalf("%q: %v", line, err)
		}
		e.Time = noon.Add(minute * time.Minute)
		e.Text = strings.Join(strings.Fields(line)[5:], " ")
		events = append(events, e)
	}
	return events
}

func told(events []period.Event) (lines []string) {
	incidents, others := Fold(events)
	for _, in := range incidents {
		end := ""
		if !in.End.IsZero() {
			end = fmt.Sprint(in.End.Sub(noon).Minutes())
		}
		text := strings.Join(slices.Concat(in.Causes, in.Crashes), " | ")
		lines = append(lines, fmt.Sprintf("%v-%s %s %s", in.Start.Sub(noon).Minutes(), end, in.Name, text)+strings.Repeat(" again", in.Returns))
	}
	for _, e := range others {
		lines = append(lines, fmt.Sprintf("%v %s %s", e.Time.Sub(noon).Minutes(), e.Name, e.Text))
	}
	slices.Sort(lines)
	return lines
}

func TestEachIncidentIsToldOnce(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		events string
		want   []string
	}{
		"a site with its workload, alerts, crash and recovery": {`
			0 warning verdict workload Deployment/git/web container web has exited with status 1
			0 warning alert site Ingress/git/web alert site-down: git.test is down (503): Deployment git/web keeps crashing
			0 warning alert workload Deployment/git/web alert workload-down: Deployment git/web keeps crashing
			1 error verdict site Ingress/git/web failing: git.test is down (503): Deployment git/web keeps crashing
			1 error verdict workload Deployment/git/web failing: Deployment git/web keeps crashing
			4 info alert site Ingress/git/web alert site-down has ended
			4 info alert workload Deployment/git/web alert workload-down has ended
			5 info verdict site Ingress/git/web ready
			5 warning verdict workload Deployment/git/web degraded: it runs again after 4 restarts
			9 info verdict workload Deployment/git/web ready`,
			[]string{"0-5 Ingress/git/web git.test is down (503): Deployment git/web keeps crashing | container web has exited with status 1"}},
		"a workload that the site does not name": {`
			1 error verdict site Ingress/git/web failing: Deployment git/web-2 keeps crashing
			1 error verdict workload Deployment/git/web failing: no image`,
			[]string{"1- Deployment/git/web no image", "1- Ingress/git/web Deployment git/web-2 keeps crashing"}},
		"a workload that fails for longer than its site": {`
			1 error verdict site Ingress/git/web failing: Deployment git/web is down
			1 error verdict workload Deployment/git/web failing: no image
			2 info verdict site Ingress/git/web no longer needs attention`,
			[]string{"1- Deployment/git/web no image", "1-2 Ingress/git/web Deployment git/web is down"}},
		"a failure that returns, and one much later": {`
			1 error verdict site shop failing: 3 requests failed
			2 info verdict site shop ready
			4 error verdict site shop failing: 9 requests failed
			5 error verdict site shop failing: no pod
			6 info verdict site shop ready
			60 error verdict site shop failing: no pod`,
			[]string{"1-6 shop 3 requests failed | no pod again", "60- shop no pod"}},
		"a lasting warning beside other problems": {`
			0 warning verdict node a degraded: 9 GiB are free
			20 warning verdict node a degraded: 8 GiB are free; its clock is behind
			20 warning alert node a alert clock-drift: its clock is behind
			30 warning verdict node a degraded: 7 GiB are free
			40 error verdict node a failing: it is lost
			45 warning verdict node a degraded: 7 GiB are free
			90 info verdict node a ready`,
			[]string{"0-90 a 9 GiB are free", "20-30 a its clock is behind", "40-45 a it is lost"}},
		"an alert and a crash without a change of state": {`
			1 warning alert workload Job/git/dump alert job-failed: it has failed
			2 warning verdict workload Deployment/git/web container web was killed for lack of memory
			7 info alert workload Job/git/dump alert job-failed has ended`,
			[]string{"1-7 Job/git/dump it has failed", "2 Deployment/git/web container web was killed for lack of memory"}},
		"backups": {`
			1 error backup claim git/data the bucket is gone
			8 info backup claim git/data was backed up
			9 info backup claim git/data has no more problems with backups or copies`,
			[]string{"1-9 git/data the bucket is gone", "8 git/data was backed up"}},
		"an end without its start": {`
			1 info alert site shop alert site-down has ended
			2 info verdict site shop ready`,
			[]string{"2 shop ready"}},
	} {
		if got := told(eventsOf(t, c.events)); !slices.Equal(got, c.want) {
			t.Errorf("%s:\ngot  %q\nwant %q", name, got, c.want)
		}
	}
}
