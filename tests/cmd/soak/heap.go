package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"github.com/kelp-project/kelp/tests/internal/hosts"
)

// profilesDir gets a heap profile of each server after each round.
const profilesDir = ".build/soak"

// collectGarbage makes the live heap of a server comparable between rounds, and saves its profile. After
// a collection under load, it would include up to 100 MB of garbage. Buffers in pools survive the first
// collection, so there are two.
func collectGarbage(ctx context.Context, h *hosts.Host, round int) error {
	var profile string
	for range 2 {
		var err error
		if profile, err = h.Run(ctx, hosts.KelpPath, "kubectl", "get", "--raw", "/debug/pprof/heap?gc=1"); err != nil {
			return fmt.Errorf("get heap profile: %w", err)
		}
	}
	return os.WriteFile(filepath.Join(profilesDir, fmt.Sprintf("%s-%d.pprof", h.Name, round)), []byte(profile), 0o644)
}
