package config

import (
	"testing"
	"time"
)

func TestParseDuration(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	for text, want := range map[string]time.Duration{"90s": 90 * time.Second, "7d": 7 * day, "1d12h": 36 * time.Hour, "0": 0, "-1h": -time.Hour} {
		if got, err := ParseDuration(text); err != nil || got != want {
			t.Errorf("%s is %s, %v, want %s", text, got, err, want)
		}
	}
	for _, text := range []string{"", "d", "7", "7days", "1.5d", "-1d"} {
		if got, err := ParseDuration(text); err == nil {
			t.Errorf("%q is accepted as %s", text, got)
		}
	}
}

func TestPeriodOfZeroReachesOtherNodes(t *testing.T) {
	cfg, err := Default().WithClusterSettings(map[string][]string{"volumes.keepDeleted": {"0"}}, nil)
	if err != nil {
		t.Fatal(err)
	}
	other, err := Default().WithClusterSettings(cfg.ClusterSettings(), nil)
	if err != nil || other.Volumes.KeepDeleted != 0 {
		t.Errorf("got %s, %v, want 0", other.Volumes.KeepDeleted, err)
	}
	if err := new(Period).UnmarshalText([]byte("-1h")); err == nil {
		t.Error("a negative period is accepted")
	}
}
