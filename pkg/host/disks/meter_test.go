package disks

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/kelp-project/kelp/pkg/config"
)

func TestEachVolumeIsCountedWithoutTheTrash(t *testing.T) {
	cfg := config.Config{DataDir: t.TempDir()}
	for name, size := range map[string]int{"download": 1 << 21, "pvc-small": 1 << 16, "pvc-large": 1 << 20, ".trash": 1 << 21} {
		dir := filepath.Join(cfg.Paths().LocalStorage, name, "files")
		if err := errors.Join(os.MkdirAll(dir, 0o700), os.WriteFile(dir+"/a", make([]byte, size), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	d, err := measure(cfg.DataDir)
	if err != nil {
		t.Fatal(err)
	}
	got := countParts(t.Context(), d, volumeParts(t.Context(), cfg))
	if len(got) != 2 || got[0].Name != "pvc-large" || got[0].Bytes>>20 != 1 {
		t.Errorf("parts: %+v", got)
	}
	if got := countParts(t.Context(), Disk{id: "another"}, volumeParts(t.Context(), cfg)); got != nil {
		t.Errorf("another disk has %+v", got)
	}
}

func TestMeterCountsSoonerAfterALargeChange(t *testing.T) {
	last := effort{began: time.Now(), took: time.Second, used: 1 << 30}
	for _, c := range []struct {
		change int64
		after  time.Duration
		want   bool
	}{
		{0, 100 * time.Hour, false}, {1, 10 * time.Minute, false}, {1, time.Hour, true}, {1 << 30, time.Minute, false}, {-1 << 29, 10 * time.Minute, true},
	} {
		if got := last.due(Disk{Used: last.used + c.change}, last.began.Add(c.after)); got != c.want {
			t.Errorf("%+v: due is %v", c, got)
		}
	}
}
