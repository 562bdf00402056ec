package primary

import (
	"fmt"
	"testing"

	"github.com/kelp-project/kelp/pkg/upgrade/formats/formatstest"
	"github.com/kelp-project/kelp/pkg/volumes/standby"
	"github.com/kelp-project/kelp/pkg/volumes/standby/replica"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// A primary whose disk has gone back descends from its current standby copy, and not from the former copy.
func TestDescentOfEveryReleaseIsKnown(t *testing.T) {
	t.Parallel()
	for _, format := range formatstest.Since(6) {
		t.Run(fmt.Sprint(format), func(t *testing.T) { checkOldDescent(t, format) })
	}
}

func checkOldDescent(t *testing.T, format int) {
	server := formatstest.Unpack(t, format, formatstest.Restored).Paths().LocalStorage
	agent := formatstest.Unpack(t, format, formatstest.Reverted).Paths().LocalStorage
	copies, err := replica.NewStore(server, standby.Uptime).Entries()
	if err != nil || len(copies) != 1 {
		t.Fatalf("the standby offers the copies %+v, want one: %v", copies, err)
	}
	diverged, err := volumedir.At(server).Trash().ListDiverged()
	if err != nil || len(diverged) != 1 {
		t.Fatalf("the trash contains the diverged copies %+v, want one: %v", diverged, err)
	}
	current, former := copies[0], diverged[0]
	for _, e := range []volumedir.Entry{current, former} {
		isNumbered := e.Copy.Run != "" && e.Copy.Number > 0
		if e.Claim != formatstest.CopiedClaim || !e.IsStandby() || !isNumbered || e.Until.IsZero() {
			t.Errorf("the copy is %+v", e)
		}
	}

	histories, err := New(Machine{Storage: agent, Now: standby.Uptime}).Histories()
	must(t, err)
	history := histories[current.ID]
	if !history.Covers(current.Copy) {
		t.Errorf("the volume does not descend from its standby copy %+v: %+v", current.Copy, history)
	}
	if history.Covers(former.Copy) {
		t.Errorf("the volume descends from the diverged copy %+v: %+v", former.Copy, history)
	}
	// Later snapshots displace the names of earlier ones, so the confirmed numbers must suffice.
	earlier := volumedir.Mark{Name: "displaced", Run: current.Copy.Run, Number: current.Copy.Number - 2}
	if !history.Covers(earlier) {
		t.Errorf("the volume does not descend from the earlier copy %+v: %+v", earlier, history)
	}
}
