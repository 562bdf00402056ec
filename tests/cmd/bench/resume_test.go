package main

import (
	"path/filepath"
	"reflect"
	"testing"
)

func TestOnlyTheSameMeasurementIsResumed(t *testing.T) {
	path := filepath.Join(t.TempDir(), "bench.json")
	same := Report{Machine: "small", Steps: allSteps, Release: &Report{Commit: lastRelease}}
	if _, err := resumed(path, same); err == nil {
		t.Error("a run without results was resumed")
	}
	last := same
	last.Finished, last.Single.Shutdown = []string{"reboot"}, 3
	if err := last.write(path); err != nil {
		t.Fatal(err)
	}
	if got, err := resumed(path, same); err != nil || !reflect.DeepEqual(got, last) {
		t.Errorf("got %+v and %v, want %+v", got, err, last)
	}
	for _, other := range []Report{
		{Machine: "large", Steps: allSteps},
		{Machine: "small", Steps: "idle"},
		{Machine: "small", Steps: allSteps, Release: &Report{Commit: "65a0f96"}},
		{Machine: "small", Steps: allSteps, Quick: true},
	} {
		if _, err := resumed(path, other); err == nil {
			t.Errorf("%+v was mixed with the last run", other)
		}
	}
}
