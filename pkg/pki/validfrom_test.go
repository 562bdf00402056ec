package pki

import (
	"testing"
	"time"
)

func TestCAOfClockThatIsAheadIsValidAtBuildTime(t *testing.T) {
	t.Parallel()
	built := time.Date(2026, 11, 27, 0, 0, 0, 0, time.UTC)
	if from := caValidFrom(built.AddDate(1, 0, 0), built); from.After(built) {
		t.Errorf("valid from %s", from)
	}
	if from := caValidFrom(built, time.Time{}); !from.Equal(built.AddDate(0, 0, -2)) {
		t.Errorf("without a build time: valid from %s", from)
	}
}
