package config

import (
	"fmt"
	"strings"
	"testing"
)

func TestShimNeedsRoomForAPod(t *testing.T) {
	t.Parallel()
	for pods, refused := range map[int]bool{-1: true, 0: true, 1: false} {
		cfg := Default()
		cfg.Containerd.PodsPerShim = pods
		if err := cfg.Validate(Origins{}); strings.Contains(fmt.Sprint(err), "must be at least 1") != refused {
			t.Errorf("%d pods: %v", pods, err)
		}
	}
}
