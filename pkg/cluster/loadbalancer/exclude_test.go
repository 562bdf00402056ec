package loadbalancer

import (
	"context"
	"errors"
	"testing"
)

func TestExcludedServerIsNoLastResort(t *testing.T) {
	t.Parallel()
	outdated := errors.New("outdated")
	var result error
	b, err := New(Options{Servers: []string{"192.0.2.1:6443"}, Exclude: outdated, Check: func(context.Context, string) error { return result }})
	if err != nil {
		t.Fatal(err)
	}
	down := errors.New("connection refused")
	for i, step := range []struct {
		result error
		want   int
	}{{down, 1}, {outdated, 0}, {down, 0}, {nil, 1}} {
		result = step.result
		b.checkServers(t.Context())
		if len(b.candidates()) != step.want || len(b.Usable()) != step.want {
			t.Errorf("check %d: %d candidates and usable servers %v, want %d", i, len(b.candidates()), b.Usable(), step.want)
		}
	}
}
