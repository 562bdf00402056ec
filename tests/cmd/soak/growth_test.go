package main

import (
	"fmt"
	"strings"
	"testing"
)

func TestOnlyLastingGrowthCounts(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		value func(round int) int
		want  bool
	}{
		"constant":                  {func(int) int { return 7 }, false},
		"a cache fills":             {func(i int) int { return 10 * min(i, 20) }, false},
		"garbage is collected":      {func(i int) int { return 50 * (i % 7) }, false},
		"one step":                  {func(i int) int { return 500 * (i / 25) }, false},
		"higher and higher peaks":   {func(i int) int { return i * (i % 2) }, false},
		"a drift within the noise":  {func(i int) int { return i / 10 }, false},
		"shrinking":                 {func(i int) int { return 100 - i }, false},
		"a leak in each round":      {func(i int) int { return 3000 + i }, true},
		"a leak in every third one": {func(i int) int { return i / 3 }, true},
		"a leak below garbage":      {func(i int) int { return i + 50*(i%7) }, true},
	} {
		samples := make([]float64, 45)
		for i := range samples {
			samples[i] = float64(c.value(i))
		}
		if floors, got := growth(samples, 2); got != c.want {
			t.Errorf("%s: keeps growing is %t, with %v", name, got, floors)
		}
	}
}

func TestVerdictNeedsSamplesAndNamesTheLeak(t *testing.T) {
	t.Parallel()
	var constant string
	for _, r := range resources {
		constant += "# TYPE " + r.metric + " gauge\n" + r.metric + " 1.5e+06\n"
	}
	h := history{}
	for round := range minSamples {
		if _, err := h.judge(); !strings.HasPrefix(fmt.Sprint(err), "no verdict") {
			t.Fatalf("after %d rounds: %v", round, err)
		}
		if h.add("a", constant) != nil || h.add("b", fmt.Sprint(constant, "mounts ", 10+round)) != nil {
			t.Fatal("complete samples are rejected")
		}
	}
	if _, err := h.judge(); fmt.Sprint(err) != "b keeps growing: from 13.0 to 19.0 mounts" {
		t.Errorf("the verdict is %v", err)
	}
	if h.add("a", constant+"nftables 0") == nil || h.add("a", "mounts 1") == nil {
		t.Error("a sample with a missing value is accepted")
	}
}
