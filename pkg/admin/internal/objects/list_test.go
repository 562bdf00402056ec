package objects

import (
	"errors"
	"testing"
)

func TestUntimedRequestsReportErrorsButNoDuration(t *testing.T) {
	r := &requests{errs: map[string]string{}}
	r.addUntimed("routes", func() error { return errors.New("refused") })
	r.running.Wait()
	if r.slowest != 0 || r.errs["routes"] != "refused" {
		t.Errorf("got the duration %s and the errors %v, want no duration and the error of routes", r.slowest, r.errs)
	}
}
