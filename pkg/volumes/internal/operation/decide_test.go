package operation

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

func TestDecide(t *testing.T) {
	t.Parallel()
	now, interrupted, failed := time.Now(), errors.New("interrupted"), job.Failf("failed")
	reports := func(last Action, state volumedir.State) func(*View) {
		return func(v *View) { v.Last, v.Report.Volume = last, volumedir.Volume{Path: "/storage/data", State: state} }
	}
	fails := func(err error) func(*View) { return func(v *View) { v.Err = err } }
	facts := map[string]func(*View){
		"move":        func(v *View) { v.Kind, v.Source = Move, "other" },
		"undelete":    func(v *View) { v.Kind = Undelete },
		"recovery":    func(v *View) { v.Recovery = true },
		"optional":    func(v *View) { v.Optional = true },
		"rebind":      func(v *View) { v.Kind = Rebind },
		"entry":       func(v *View) { v.Entry = "id" },
		"chosen":      func(v *View) { v.Last = ChooseCopy },
		"left-behind": func(v *View) { v.Report.LeftBehind = "still there" },
		"if-missing":  func(v *View) { v.IfMissing = true },
		"expired":     func(v *View) { v.Expires = now.Add(-time.Second) },
		"valid":       func(v *View) { v.Expires = now.Add(time.Second) },
		"restored":    func(v *View) { v.Restored = true },
		"kept":        func(v *View) { v.Kept = true },
		"fourth":      func(v *View) { v.Attempt = 4 },
		"done":        func(v *View) { v.Last = v.actionOfStep() },
		"bad-path":    func(v *View) { v.Report.Volume.Path = "/storage/../data" },
		"not-swapped": func(v *View) { v.Last, v.Report.Kept = Swap, true },
		"dead-source": func(v *View) { v.Dead = []string{v.Source} },
		"dead-target": func(v *View) { v.Dead = []string{v.Target} },
		"present":     reports(InspectTarget, volumedir.Present),
		"missing":     reports(InspectTarget, volumedir.Missing),
		"foreign":     reports(InspectTarget, volumedir.Replaced),
		"swapped":     reports(Swap, volumedir.Present),
		"interrupted": fails(interrupted),
		"failed":      fails(failed),
		"canceled":    fails(ErrCanceled),
		"gone":        fails(job.ErrGone),
		"no-backup":   fails(repository.ErrDeleted),
		"no-claim":    fails(ErrNoClaim),
	}
	for _, c := range []struct {
		step    Step
		facts   string
		want    Action
		next    Step // if it changes
		refusal string
	}{
		{StepInspect, "", InspectTarget, "", ""},
		{StepStage, "recovery dead-source", Save, StepUndo, "is down"},
		{StepCopy, "move dead-source", Save, StepUndo, "is down"},
		{StepSwap, "move dead-source", Swap, "", ""},
		{StepSwap, "move dead-source interrupted", Save, StepUndo, "interrupted"},
		{StepSwap, "move dead-target", Save, StepUndo, "is down"},
		{StepBind, "move dead-target", Bind, "", ""},
		{StepInspect, "present", CheckSource, "", ""},
		{StepInspect, "done", Save, StepStage, ""},
		{StepInspect, "present bad-path", Save, StepUndo, "invalid path"},
		{StepInspect, "if-missing present", Save, StepBind, ""},
		{StepInspect, "recovery if-missing foreign", Save, StepUndo, "mount its disk"},
		{StepInspect, "recovery if-missing missing left-behind", Save, StepUndo, "still there"},
		{StepInspect, "rebind if-missing present left-behind", Save, StepUndo, "still there"},
		{StepInspect, "rebind if-missing missing", Save, StepUndo, "is missing"},
		{StepInspect, "recovery optional if-missing missing", Save, StepUndo, "is missing"},
		{StepInspect, "recovery optional interrupted fourth", Save, StepUndo, "interrupted"},
		{StepInspect, "recovery chosen", Save, "", ""},
		{StepStage, "recovery missing", ChooseCopy, "", ""},
		{StepStage, "recovery chosen", RestoreBackup, "", ""},
		{StepStage, "recovery entry missing", TakeFromTrash, "", ""},
		{StepStage, "", InspectTarget, "", ""},
		{StepStage, "foreign", RestoreBackup, "", ""},
		{StepStage, "valid present", RestoreBackup, "", ""},
		{StepStage, "expired present", Save, StepBind, ""},
		{StepStage, "move", CopyWhilePodsRun, "", ""},
		{StepStage, "undelete", TakeFromTrash, "", ""},
		{StepStage, "interrupted", Retry, "", "interrupted"},
		{StepStage, "interrupted fourth", Save, StepUndo, "interrupted"},
		{StepStage, "failed", Save, StepUndo, "failed"},
		{StepStage, "no-backup", Save, StepUndo, "deleted"},
		{StepStage, "recovery failed fourth", Retry, "", "failed"},
		{StepStage, "recovery gone", Save, StepUndo, "has left"},
		{StepStage, "recovery canceled", Save, StepUndo, "canceled"},
		{StepStop, "", StopPods, "", ""},
		{StepStop, "expired", InspectTarget, "", ""},
		{StepStop, "if-missing missing", StopPods, "", ""},
		{StepStop, "if-missing present", Save, StepBind, ""},
		{StepCopy, "", Save, StepSwap, ""},
		{StepCopy, "canceled", Save, StepUndo, "canceled"},
		{StepCopy, "move", CopyAndCompare, "", ""},
		{StepSwap, "", Swap, "", ""},
		{StepSwap, "if-missing swapped", Save, StepBind, ""},
		{StepSwap, "present not-swapped", Save, StepBind, ""},
		{StepSwap, "missing not-swapped", Retry, "", "changed during the swap"},
		{StepSwap, "foreign not-swapped", Save, StepUndo, "mount its disk"},
		{StepBind, "kept", Bind, "", ""},
		{StepBind, "failed fourth", Retry, "", "failed"},
		{StepBind, "no-claim", Save, StepUndo, "claim was deleted"},
		{StepStart, "", StartPods, "", ""},
		{StepClean, "", CleanTarget, "", ""},
		{StepClean, "move", CleanTargetAndSource, "", ""},
		{StepClean, "move kept", CleanTarget, "", ""},
		{StepClean, "move restored", CleanTarget, "", ""},
		{StepClean, "done", Save, StepDone, ""},
		{StepUndo, "", UndoWithSwap, "", ""},
		{StepUndo, "restored", UndoWithoutSwap, "", ""},
		{StepUndo, "failed fourth", Retry, "", "failed"},
		{StepUndo, "kept done", Save, StepDone, ""},
		{"future", "", Save, StepUndo, "has no step"},
	} {
		v := View{Kind: Restore, Transfer: Transfer{Step: c.step, Directory: "data", Source: "node", Target: "node"}, Now: now, Attempt: 1}
		for fact := range strings.FieldsSeq(c.facts) {
			facts[fact](&v)
		}
		d := Decide(v)
		got := d.Transfer
		if d.Action != c.want || got.Step != cmp.Or(c.next, c.step) || !strings.Contains(fmt.Sprint(d.Refusal), cmp.Or(c.refusal, "<nil>")) {
			t.Errorf("%+v: got action %d at step %s: %v", c, d.Action, got.Step, d.Refusal)
		}
		skipsSwap := c.next == StepBind && !strings.HasSuffix(c.facts, " swapped")
		if got.Kept != (v.Kept || skipsSwap) {
			t.Errorf("%+v: the directory is kept: %t", c, got.Kept)
		}
		recorded := got.Failed == c.step && got.Cause != ""
		if recorded != (c.next == StepUndo) {
			t.Errorf("%+v: the transfer has failed at %q because of %q", c, got.Failed, got.Cause)
		}
	}
}
