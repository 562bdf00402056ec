package clock

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/config"
)

func TestOnlyUnsetClockResumesAtLastWrite(t *testing.T) {
	t.Parallel()
	boot, built := time.Unix(40, 0), time.Date(2026, 11, 27, 0, 0, 0, 0, time.UTC)
	later := built.AddDate(0, 3, 0)
	for name, c := range map[string]struct{ now, built, written, want time.Time }{
		"no battery":          {boot, built, later, later},
		"upgraded since":      {boot, built, built.AddDate(-1, 0, 0), built},
		"new machine":         {now: boot, built: built},
		"clock was corrected": {now: built, built: built, written: later},
		"unknown build time":  {now: boot, written: later},
	} {
		cfg := config.Default()
		cfg.DataDir = t.TempDir()
		if file := cfg.Paths().SQLiteFile; !c.written.IsZero() {
			if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, nil, 0o600), os.Chtimes(file, c.written, c.written)); err != nil {
				t.Fatal(err)
			}
		}
		got, ok := resumeAt(cfg.DataDir, c.now, c.built)
		if !ok {
			got = time.Time{}
		}
		if !got.Equal(c.want) {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
