package recordfile

import (
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/admin/history/period"
)

func TestIncidentThatAnotherLeaderEndsIsOneRecord(t *testing.T) {
	first, second := newFile(t), newFile(t)
	open := period.Incident{Type: period.EventVerdict, Code: "site-down", Kind: shop.Kind, Name: shop.Name, State: period.Failing, Start: monday, Summary: "no pod"}
	ended := open
	ended.End = monday.Add(10 * time.Minute)
	ended.After = period.Ready
	late := ended // as a restored cluster would end it
	late.End = monday.Add(time.Hour)
	b := visited(monday, 5, false)
	b.Incidents = []period.Incident{open}
	must(t, first.Write(b))
	for _, in := range []period.Incident{open, ended, late, open} {
		must(t, second.Write(Batch{Incidents: []period.Incident{in}}))
	}
	v := viewOf(t, monday, monday.Add(day), first, second)
	if len(v.Incidents) != 1 || !v.Incidents[0].End.Equal(ended.End) || len(v.Events) != 2 || v.Events[1].Text != "ready" {
		t.Errorf("got %+v and %+v", v.Incidents, v.Events)
	}
}

// Format 7 refuses a file with another version of the tables.
func TestIncidentsLeaveTheLayoutAsItIs(t *testing.T) {
	f := newFile(t)
	must(t, f.Write(Batch{Incidents: []period.Incident{{Start: monday}}}))
	var version int
	must(t, f.db.QueryRow("PRAGMA user_version").Scan(&version))
	if version != 1 {
		t.Errorf("the file has the layout %d", version)
	}
}
