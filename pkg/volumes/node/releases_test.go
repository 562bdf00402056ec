package node

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/upgrade/formats/formatstest"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// oldDivergedCopy returns a server of a release, and the only entry of its trash.
func oldDivergedCopy(t *testing.T, format int) (config.Config, volumedir.Entry) {
	t.Helper()
	cfg := formatstest.Unpack(t, format, formatstest.Restored)
	entries, err := volumedir.At(cfg.Paths().LocalStorage).Trash().List()
	if err != nil || len(entries) != 1 {
		t.Fatalf("the trash contains %+v, want one entry: %v", entries, err)
	}
	return cfg, entries[0]
}

func TestDivergedCopyOfEveryReleaseIsReported(t *testing.T) {
	t.Parallel()
	for _, format := range formatstest.Since(6) {
		t.Run(fmt.Sprint(format), func(t *testing.T) {
			cfg, e := oldDivergedCopy(t, format)
			tracker := health.NewTracker("volumes")
			must(t, MachineOf(cfg).reportDiverged(tracker.Context(t.Context())))
			problems := tracker.Problems()
			if len(problems) != 1 {
				t.Fatalf("the problems are %+v, want one", problems)
			}
			p := problems[0]
			namesCopy := p.Object == formatstest.CopiedClaim && strings.Contains(p.Remedy, "--id "+e.ID)
			if p.Code != health.StandbyDiverged || p.Severity != health.Warning || !namesCopy {
				t.Errorf("the problem is %+v, want a warning about the diverged copy %s", p, e.ID)
			}
		})
	}
}

// The copy stays although it is old, the disk is full, and a server allows every deletion.
func TestDivergedCopyOfEveryReleaseNeverExpires(t *testing.T) {
	t.Parallel()
	for _, format := range formatstest.Since(6) {
		t.Run(fmt.Sprint(format), func(t *testing.T) {
			cfg, e := oldDivergedCopy(t, format)
			s := NewSweeper(cfg)
			s.Ask = allowingAll
			s.short = func(string, int64) (bool, error) { return true, nil }
			s.warn = func(_ context.Context, message string) { t.Error(message) }
			for _, years := range []int{0, 1, 2} {
				must(t, s.sweep(t.Context(), time.Now().AddDate(years, 0, 0)))
			}
			const want = formatstest.Copied + formatstest.Diverged
			got, err := os.ReadFile(filepath.Join(s.trash.Path(e.ID), formatstest.CopiedFile))
			if err != nil || string(got) != want {
				t.Errorf("the file of the diverged copy contains %q, want %q: %v", got, want, err)
			}
		})
	}
}
