package bootguard

import (
	"strings"
	"testing"
)

func TestDecide(t *testing.T) {
	t.Parallel()
	r := Record{From: "v1", To: "v2", Candidate: "/bin/kelp.next"}
	with := func(change func(*Record)) Record {
		r := r
		change(&r)
		return r
	}
	old, swapped := observed{"v1", true}, observed{"v2", false}
	for name, c := range map[string]struct {
		record   Record
		pending  bool
		observed observed
		want     step
		reason   string
	}{
		"no upgrade":                          {Record{}, false, old, proceed, ""},
		"the first start":                     {r, true, old, startNew, ""},
		"the third start":                     {with(func(r *Record) { r.Starts = 2 }), true, old, startNew, ""},
		"after three starts":                  {with(func(r *Record) { r.Starts, r.LastError = 3, "no disk" }), true, old, rollBack, "3 starts: no disk"},
		"after three starts without an error": {with(func(r *Record) { r.Starts = 3 }), true, old, rollBack, "3 starts"},
		"abandoned":                           {with(func(r *Record) { r.Abandoned = "canceled" }), true, old, rollBack, "canceled"},
		"abandoned by the new program":        {with(func(r *Record) { r.Abandoned = "too slow" }), true, observed{"v2", true}, rollBack, "too slow"},
		"restart of the new program":          {r, true, observed{"v2", true}, startNew, ""},
		"the new program is missing":          {r, true, observed{"v1", false}, rollBack, "is missing"},
		"installed":                           {r, true, swapped, finish, ""},
		"installed after three starts":        {with(func(r *Record) { r.Starts = 3 }), true, swapped, finish, ""},
		"replaced by another program":         {r, true, observed{"v3", true}, rollBack, "replaced by kelp v3"},
	} {
		got, reason := decide(c.record, c.pending, c.observed)
		if got != c.want || !strings.Contains(reason, c.reason) || c.reason == "" && reason != "" {
			t.Errorf("%s: %s, %q; want %s, %q", name, got, reason, c.want, c.reason)
		}
	}
}
