package cli

import (
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/volumes/volumelist"
)

func TestStateNamesStandbyCopyThatWasNotSeen(t *testing.T) {
	t.Parallel()
	for want, s := range map[string]volumelist.StandbyStatus{
		"disk full":                   {Node: "b", Problem: "disk full"},
		"no standby copy yet":         {Node: "b", Empty: true},
		"its standby did not respond": {Node: "b"},
		"no backup":                   {Node: "b", Current: time.Now()},
	} {
		if got := volumeState(volumelist.Status{Standby: &s}); got != want {
			t.Errorf("%+v: got %q, want %q", s, got, want)
		}
	}
}
