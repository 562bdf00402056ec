package manifests

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// age makes all files count as changed long ago.
func (f *fixture) age() {
	f.reconciler.source.(*directory).hashes.now = func() time.Time { return time.Now().Add(time.Hour) }
}

// opened returns the manifests that a function opens.
func (f *fixture) opened(do func()) (names []string) {
	f.t.Helper()
	fd, err := unix.InotifyInit1(unix.IN_NONBLOCK | unix.IN_CLOEXEC)
	must(f.t, err)
	defer unix.Close(fd)
	_, err = unix.InotifyAddWatch(fd, f.dir, unix.IN_OPEN)
	must(f.t, err)
	do()
	events := make([]byte, 1<<20)
	n, err := unix.Read(fd, events)
	must(f.t, err)
	for _, name := range manifestName.FindAll(events[:n], -1) {
		names = append(names, string(name))
	}
	return slices.Compact(names)
}

var manifestName = regexp.MustCompile(`file-\d+\.yaml`)

func TestOnlyTheChangedFileIsRead(t *testing.T) {
	f := newFixture(t)
	f.age()
	for i := range 200 {
		f.write(fmt.Sprintf("file-%d.yaml", i), fmt.Sprintf("ConfigMap/c%d=1", i))
	}
	f.pass()
	f.write("file-7.yaml", "ConfigMap/c7=22")
	if got := f.opened(func() { f.pass() }); !slices.Equal(got, []string{"file-7.yaml"}) {
		t.Errorf("the pass has opened %v", got)
	}
	f.wantReports("file-7.yaml Applied: 1 objects, 0 pruned")
}

func TestChangeWithTheSameSizeAndTimeIsApplied(t *testing.T) {
	f := newFixture(t)
	f.age()
	f.write("web.yaml", "ConfigMap/a=1")
	f.pass()
	path := filepath.Join(f.dir, "web.yaml")
	before, err := os.Stat(path)
	must(t, err)
	// As with cp -p. The clock of the kernel must advance, which age only pretends.
	must(t, poll.Until(t.Context(), time.Minute, func(context.Context) error {
		f.write("web.yaml", "ConfigMap/a=2")
		must(t, os.Chtimes(path, before.ModTime(), before.ModTime()))
		now, err := os.Stat(path)
		if err == nil && changeTime(now).Equal(changeTime(before)) {
			return errors.New("the time of the change is the same")
		}
		return err
	}))
	f.pass()
	f.wantObjects("ConfigMap a=2")
}

func TestFileThatChangesDuringAPassPrunesNothing(t *testing.T) {
	f := newFixture(t)
	f.write("a.yaml", "ConfigMap/a=1", "ConfigMap/moves=1")
	f.pass()
	f.write("a.yaml", "ConfigMap/a=1")
	f.write("b.yaml", "ConfigMap/moves=2")
	files, err := f.reconciler.source.read()
	must(t, err)
	f.write("b.yaml", "# being copied again")
	if _, err := f.reconciler.reconcile(t.Context(), files); !errors.Is(err, errChanged) {
		t.Errorf("the pass returned %v", err)
	}
	f.wantObjects("ConfigMap a=1", "ConfigMap moves=1")
}

// The files change faster than the clock of the kernel, and keep their size.
func TestScanWithKnownHashesEqualsAFirstOne(t *testing.T) {
	f := newFixture(t)
	random, known := rand.New(rand.NewPCG(1, 0)), newHashes()
	for step := range 300 {
		name, other := fmt.Sprint(random.IntN(5), ".yaml"), fmt.Sprint(random.IntN(5), ".yaml")
		switch random.IntN(4) {
		case 0:
			_ = os.Remove(filepath.Join(f.dir, name)) // it need not exist
		case 1:
			_ = os.Rename(filepath.Join(f.dir, name), filepath.Join(f.dir, other))
		default:
			f.write(name, fmt.Sprint("ConfigMap/a=", random.IntN(10)))
		}
		got, _, err := scan(f.dir, known)
		want, _, err2 := scan(f.dir, newHashes())
		must(t, errors.Join(err, err2))
		if !slices.EqualFunc(got.files, want.files, func(a, b File) bool { return a.Path == b.Path && a.Hash == b.Hash }) {
			t.Fatalf("step %d: got %v, want %v", step, got, want)
		}
	}
}

func TestFileThatReportsNoSizeIsRead(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "a.yaml")
	must(t, os.WriteFile(path, []byte(configMap), 0o600))
	if data, err := newHashes().content(path, hashOf([]byte(configMap)), 0); err != nil || string(data) != configMap {
		t.Errorf("got %q and %v, want the whole file", data, err)
	}
}
