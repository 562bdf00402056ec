package store

import (
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/datastore/snapshotfile"
)

func TestRetentionByCalendarAndCompleteness(t *testing.T) {
	t.Parallel()
	// A name is the month, day and hour in 2025. November 24 is a Monday. With !, it lacks volumes.
	for name, c := range map[string]struct {
		retention
		list, surplus string
	}{
		"days":                 {retention{Keep: 1, calendar: calendar{Daily: 2}}, "111900 112000 112018 112400 112406", "111900 112000 112400"},
		"weeks":                {retention{Keep: 1, calendar: calendar{Weekly: 3}}, "110900 111600 111700 112300 112400", "110900 111700"},
		"months beyond maxAge": {retention{MaxAge: time.Hour, calendar: calendar{Monthly: 2}}, "093000 100100 103100 110100 110200 110300", "093000 100100"},
		"retries":              {retention{Keep: 2}, "112400 112401 112402! 112403! 112404!", "112402!"},
		"success again":        {retention{Keep: 2}, "112400 112401! 112402 112403", "112400 112401!"},
		"a day ends badly":     {retention{Keep: 1, calendar: calendar{Daily: 2}}, "112300 112318! 112400", "112318!"},
		"bad days":             {retention{Keep: 1, calendar: calendar{Daily: 2}}, "112000 112100 112200! 112300! 112400!", "112200!"},
	} {
		var list []Entry
		for _, text := range strings.Fields(c.list) {
			created, _ := time.Parse("2006010215", "2025"+text[:6])
			list = append(list, Entry{Name: text, Metadata: snapshotfile.Metadata{Created: created, VolumesFailed: len(text) > 6}})
		}
		if got := names(c.exceeding(list, noon)); got != c.surplus {
			t.Errorf("%s: deleted %q, want %q", name, got, c.surplus)
		}
	}
}
