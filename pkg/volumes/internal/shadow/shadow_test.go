package shadow

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/tests/need"

	"github.com/kelp-project/kelp/pkg/internal/poll"
)

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func watch(t *testing.T, dir string) *Watch {
	top, err := os.Open(dir)
	must(t, err)
	t.Cleanup(func() { top.Close() })
	w, err := Start(t.Context(), top)
	must(t, err)
	poll.Pause(t.Context(), clockTick) // restic takes longer to start
	return w
}

// pass describes a tree as restic would store it: files with a known path, size and mtime are not read.
// It returns the paths of those that it has read.
func pass(t *testing.T, dir string, known map[string][32]byte) (text string, read []string) {
	must(t, filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if err != nil {
			return err
		}
		name, _ := filepath.Rel(dir, path)
		link, _ := os.Readlink(path)
		color, _ := readSized(func(b []byte) (int, error) { return unix.Lgetxattr(path, "user.color", b) })
		st := info.Sys().(*syscall.Stat_t)
		text += fmt.Sprintln(name, info.Mode(), st.Uid, st.Nlink, info.ModTime().UnixNano()|1, link, color)
		if !info.Mode().IsRegular() {
			return nil
		}
		key := fmt.Sprint(name, " ", info.Size(), info.ModTime())
		if _, found := known[key]; !found {
			content, err := os.ReadFile(path)
			must(t, err)
			known[key], read = sha256.Sum256(content), append(read, name)
		}
		text += fmt.Sprintf("%x\n", known[key])
		return nil
	}))
	return text, read
}

// change makes random changes. Many of them fail, such as a write to a directory.
func change(r *rand.Rand, dir string, count int) {
	pick := func() string {
		return filepath.Join(dir, strings.Fields("a b c d a/a a/b b/a b/b a/a/a")[r.IntN(9)])
	}
	for range count {
		switch path := pick(); r.IntN(14) {
		case 0, 1, 2:
			_ = os.Mkdir(path, 0o750)
		case 3:
			_ = os.RemoveAll(path)
		case 4:
			_ = os.Rename(path, pick())
		case 5:
			_ = os.Link(path, pick())
		case 6:
			_ = os.Symlink("no/where", path)
		case 7:
			_ = os.Truncate(path, r.Int64N(3*chunk))
		case 8:
			_ = unix.Lsetxattr(path, "user.color", []byte{byte(r.Int())}, 0)
		case 9:
			_, _, _ = unix.Lremovexattr(path, "user.color"), os.Lchown(path, r.IntN(9), -1), os.Chmod(path, 0o711|os.ModeSetuid)
		default:
			if f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE, 0o640); err == nil {
				_, _ = f.WriteAt(bytes.Repeat([]byte{byte(r.IntN(3))}, r.IntN(9000)), r.Int64N(2*chunk))
				f.Close()
			}
		}
	}
}

func TestShadowAndFirstPassGiveStateAtFreeze(t *testing.T) {
	t.Parallel()
	const seeds = 100
	refused := 0
	for seed := range uint64(seeds) {
		r, dir, known := rand.New(rand.NewPCG(seed, 0)), t.TempDir(), map[string][32]byte{}
		change(r, dir, 30)
		w := watch(t, dir)
		change(r, dir, r.IntN(4))
		pass(t, dir, known)
		change(r, dir, r.IntN(8))
		s, err := w.Prepare(t.Context(), t.TempDir()+"/shadow")
		change(r, dir, r.IntN(12))
		must(t, err, s.Update(t.Context()), s.Confirm(t.Context()))
		want, _ := pass(t, dir, map[string][32]byte{})
		change(r, dir, 10)
		got, read := pass(t, s.Dir, known)
		for _, path := range read {
			err = errors.Join(err, s.CheckRead(path))
		}
		if err != nil { // a renamed directory has a link to a stub
			refused++
		} else if got != want {
			t.Fatalf("seed %d: the backup has\n%s\nwant\n%s", seed, got, want)
		}
	}
	if refused > seeds/50 {
		t.Errorf("%d of %d backups were refused", refused, seeds)
	}
}

func TestWritesThroughMappingAreFound(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	f, err := os.Create(dir + "/db")
	must(t, err, f.Truncate(1))
	memory, err := unix.Mmap(int(f.Fd()), 0, 1, unix.PROT_WRITE, unix.MAP_SHARED)
	must(t, err, f.Close())
	defer unix.Munmap(memory)
	memory[0] = 'a' // further writes to the dirty page change no time
	w := watch(t, dir)
	memory[0] = 'b'
	if path, err := w.Changed(t.Context()); path != "db" {
		t.Fatalf("the changed file is %q: %v", path, err)
	}
	s, err := w.Prepare(t.Context(), t.TempDir()+"/shadow")
	memory[0] = 'c'
	must(t, err, s.Update(t.Context()))
	if got, err := os.ReadFile(s.Dir + "/db"); string(got) != "c" {
		t.Errorf("the shadow has %q: %v", got, err)
	}
}

func TestMappingOfAnotherFileSystemIsNoChange(t *testing.T) {
	t.Parallel()
	need.Privileges(t)
	mapped, idle := t.TempDir(), t.TempDir()
	for _, dir := range []string{mapped, idle} { // both files get the same inode number
		must(t, unix.Mount("none", dir, "tmpfs", 0, ""), os.WriteFile(dir+"/db", []byte("a"), 0o600))
		defer unix.Unmount(dir, unix.MNT_DETACH)
	}
	f, err := os.OpenFile(mapped+"/db", os.O_RDWR, 0)
	must(t, err)
	memory, err := unix.Mmap(int(f.Fd()), 0, 1, unix.PROT_WRITE, unix.MAP_SHARED)
	must(t, err, f.Close())
	defer unix.Munmap(memory)
	for dir, want := range map[string]string{mapped: "db", idle: ""} {
		if path, err := watch(t, dir).Changed(t.Context()); path != want || err != nil {
			t.Errorf("the changed file is %q, want %q: %v", path, want, err)
		}
	}
}

func TestOnlyChangedFilesAreCopiedAndOtherWritersAreFound(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	must(t, os.WriteFile(dir+"/cold", []byte("cold"), 0o600))
	w := watch(t, dir)
	if path, err := w.Changed(t.Context()); path != "" || err != nil {
		t.Errorf("%q has changed: %v", path, err)
	}
	must(t, os.WriteFile(dir+"/hot", []byte("hot"), 0o600))
	s, err := w.Prepare(t.Context(), t.TempDir()+"/shadow")
	must(t, err, s.Update(t.Context()), s.CheckRead("hot"))
	if got, _ := os.ReadFile(s.Dir + "/cold"); string(got) != "\x00\x00\x00\x00" || s.CheckRead("cold") == nil {
		t.Errorf("the stub has %q, or restic may read it", got)
	}
	must(t, os.WriteFile(dir+"/hot", []byte("hotter"), 0o600))
	if err := s.Confirm(t.Context()); !errors.Is(err, ErrStillWritten) {
		t.Errorf("a write during the freeze: %v", err)
	}
}
