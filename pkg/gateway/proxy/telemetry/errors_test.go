package telemetry

import "testing"

func TestErrorsAreLoggedOnceAMinuteAndForgotten(t *testing.T) {
	t.Parallel()
	var h history
	for _, step := range []struct {
		minute int64
		logged bool
		recent int
	}{{0, true, 1}, {0, false, 2}, {9, true, 3}, {10, true, 2}, {35, true, 1}} {
		if logged := h.add(step.minute); logged != step.logged || h.recent(step.minute) != step.recent {
			t.Errorf("%+v: logged %t, %d are recent", step, logged, h.recent(step.minute))
		}
	}
}
