package disk

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

func measure(t *testing.T, dir string) Space {
	t.Helper()
	space, err := Measure(dir)
	if err != nil {
		t.Fatal(err)
	}
	return space
}

func TestMissingDirectoryHasSizeOfItsParentInDF(t *testing.T) {
	dir := t.TempDir()
	out, err := exec.Command("df", "--block-size=1", "--output=size", dir).Output()
	if err != nil {
		t.Fatal(err)
	}
	want := strings.Fields(string(out))[1]
	space := measure(t, filepath.Join(dir, "not", "yet"))
	if strconv.FormatInt(space.Total, 10) != want || space.Free <= 0 || space.Free > space.Total {
		t.Errorf("the space is %+v, and df reports a size of %s", space, want)
	}
}

func TestPathBelowFileIsAnError(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := Check(file+"/dir", 0); !errors.Is(err, unix.ENOTDIR) {
		t.Errorf("the error is %v", err)
	}
}

func TestCheckLeavesReserveFree(t *testing.T) {
	const gb = 1_000_000_000
	for name, c := range map[string]struct {
		space Space
		need  int64
		fits  bool
	}{
		"all that is spare":    {Space{Total: 100 * gb, Free: 10 * gb}, 4 * gb, true},
		"one byte more":        {Space{Total: 100 * gb, Free: 10 * gb}, 4*gb + 1, false},
		"large disk":           {Space{Total: 2000 * gb, Free: 110 * gb}, 0, false},
		"unknown need":         {Space{Total: 100 * gb, Free: 6*gb - 1}, -1, false},
		"disk without figures": {Space{}, gb, true},
	} {
		err := c.space.Check("/data", c.need)
		if (err == nil) != c.fits || errors.Is(err, unix.ENOSPC) == c.fits {
			t.Errorf("%s: the error is %v", name, err)
		}
	}
	if spare := (Space{Total: 100 * gb, Free: gb}).Spare(); spare != -5*gb {
		t.Errorf("%d bytes are spare", spare)
	}
}

func TestThresholdRaisesReserveOnlyOnItsDisk(t *testing.T) {
	dir := t.TempDir()
	t.Cleanup(func() { thresholds.Store(nil) })
	set := func(all ...Threshold) {
		err := SetThresholds(dir, all)
		thresholds.Store(nil) // a command is another process
		if err := errors.Join(err, LoadThresholds(dir)); err != nil {
			t.Fatal(err)
		}
	}
	normal := measure(t, dir)
	for _, high := range []Threshold{{Dir: dir + "/kubelet", Fraction: 0.5}, {Dir: dir, Bytes: normal.Total / 2}} {
		set(high, Threshold{Dir: dir, Fraction: 0.1})
		if got := measure(t, dir).Reserve(); got <= normal.Total/2 {
			t.Errorf("with %+v, the reserve is %d of %d bytes", high, got, normal.Total)
		}
	}
	for _, harmless := range []Threshold{{Dir: "/proc", Fraction: 0.5}, {Dir: dir, Fraction: 0.01}} {
		set(harmless)
		if got := measure(t, dir).Reserve(); got != normal.Reserve() {
			t.Errorf("with %+v, the reserve is %d instead of %d bytes", harmless, got, normal.Reserve())
		}
	}
}
