package main

import (
	"path/filepath"
	"reflect"
	"testing"
)

func TestOnlyTheSameMeasurementIsResumed(t *testing.T) {
	path := filepath.Join(t.TempDir(), "bench.json")
	same := Report{Machine: "small", Build: "new", Release: lastRelease}
	if _, err := resumed(path, same); err == nil {
		t.Error("a run without results was resumed")
	}
	last := same
	last.Finished = []string{"history"}
	last.History = &HistoryFigures{CPU: 3}
	if err := last.write(path); err != nil {
		t.Fatal(err)
	}
	if got, err := resumed(path, same); err != nil || !reflect.DeepEqual(got, last) {
		t.Errorf("got %+v and %v, want %+v", got, err, last)
	}
	for _, other := range []Report{
		{Machine: "large", Build: "new", Release: lastRelease},
		{Machine: "small", Build: "newer", Release: lastRelease},
		{Machine: "small", Build: "new", Release: "65a0f96"},
		{Machine: "small", Build: "new", Release: lastRelease, Quick: true},
	} {
		if _, err := resumed(path, other); err == nil {
			t.Errorf("%+v was mixed with the last run", other)
		}
	}
}
