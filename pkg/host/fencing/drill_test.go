package fencing

import (
	"testing"
	"time"
)

func TestDrillStaysOneAndSupersedesNothing(t *testing.T) {
	t.Parallel()
	reset := Epoch{ID: "A", Drill: &Drill{}}.Next("reset", "spare", time.Now())
	if reset.Drill == nil {
		t.Error("a reset ends the drill")
	}
	sent, found := Decode(Generation{Epoch: reset, Stage: Shared}.Encode())
	if !found || sent.Supersedes(Generation{Stage: SQLite}) || sent.Drill != nil {
		t.Errorf("a drill reports %+v", sent)
	}
}
