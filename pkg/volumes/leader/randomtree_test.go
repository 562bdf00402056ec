package leader

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

// inventory lists what a move must keep of a directory, with the content and the first name of each file.
func inventory(t *testing.T, dir string) (lines []string) {
	firstNames := map[uint64]string{}
	must(t, filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if err != nil || info.Mode().Type() == fs.ModeSocket {
			return err
		}
		name, st, color := strings.TrimPrefix(path, dir), info.Sys().(*syscall.Stat_t), make([]byte, 16)
		link, _ := os.Readlink(path)
		n, _ := unix.Lgetxattr(path, "user.color", color)
		lines = append(lines, fmt.Sprintf("%q %v %d:%d %q %q\n", name, info.Mode(), st.Uid, st.Gid, link, color[:max(n, 0)]))
		if !info.Mode().IsRegular() {
			return nil
		}
		firstNames[st.Ino] = cmp.Or(firstNames[st.Ino], name)
		content, err := os.ReadFile(path)
		lines = append(lines, fmt.Sprintf("%q is %q of %v with %x\n", name, firstNames[st.Ino], info.ModTime(), sha256.Sum256(content)))
		return err
	}))
	return lines
}

func expectInventory(t *testing.T, dir string, want []string) {
	t.Helper()
	got := inventory(t, dir)
	without := func(all, others []string) string {
		return strings.Join(slices.DeleteFunc(slices.Clone(all), func(line string) bool { return slices.Contains(others, line) }), "")
	}
	if !slices.Equal(got, want) {
		t.Errorf("%s has\n%s\ninstead of\n%s", dir, without(got, want), without(want, got))
	}
}

// randomTree changes a directory at random. The same seed repeats the changes.
type randomTree struct {
	t     *testing.T
	root  string
	bytes *rand.ChaCha8
	*rand.Rand
	names int
}

func newRandomTree(t *testing.T, root string, seed byte) *randomTree {
	source := rand.NewChaCha8([32]byte{seed})
	r := &randomTree{t: t, root: root, bytes: source, Rand: rand.New(source)}
	must(t, os.Mkdir(root, 0o755))
	for range 4 {
		r.addDirectory(r.newPath())
	}
	for range 6 {
		r.addFile(r.newPath())
		r.addHardLink(r.newPath())
		r.addSpecial(r.newPath())
	}
	r.change()
	r.addLarge(r.newPath())
	return r
}

// addLarge creates a file with two links that restic splits into several parts.
func (r *randomTree) addLarge(path string) {
	must(r.t, os.WriteFile(path, r.data(4<<20), 0o644), os.Link(path, path+".link"))
}

func (r *randomTree) data(size int) []byte {
	data := make([]byte, size)
	_, _ = r.bytes.Read(data) // it always succeeds
	return data
}

// pick returns a path whose file matches. If there is none, it first creates one with add.
func (r *randomTree) pick(match func(*syscall.Stat_t) bool, add func(path string)) string {
	var found []string
	must(r.t, filepath.Walk(r.root, func(path string, info fs.FileInfo, err error) error {
		if err == nil && match(info.Sys().(*syscall.Stat_t)) {
			found = append(found, path)
		}
		return err
	}))
	if len(found) == 0 {
		found = []string{r.newPath()}
		add(found[0])
	}
	return found[r.IntN(len(found))]
}

func hasType(types ...uint32) func(*syscall.Stat_t) bool {
	return func(st *syscall.Stat_t) bool { return slices.Contains(types, st.Mode&unix.S_IFMT) }
}

func (r *randomTree) anyFile() string { return r.pick(hasType(unix.S_IFREG), r.addFile) }

func (r *randomTree) anyLinked() string {
	return r.pick(func(st *syscall.Stat_t) bool { return hasType(unix.S_IFREG)(st) && st.Nlink > 1 }, r.addHardLink)
}

func (r *randomTree) anySpecial() string {
	return r.pick(hasType(unix.S_IFLNK, unix.S_IFIFO, unix.S_IFSOCK), r.addSpecial)
}

// newName returns a name that sorts anywhere among the others. Some are not UTF-8.
func (r *randomTree) newName() string {
	r.names++
	return fmt.Sprintf("%c%s%d", 'a'+r.IntN(26), []string{"", "-", "\xff", "\\"}[r.IntN(4)], r.names)
}

func (r *randomTree) newPath() string {
	return filepath.Join(r.pick(hasType(unix.S_IFDIR), nil), r.newName())
}

func (r *randomTree) addFile(path string) {
	must(r.t, os.WriteFile(path, r.data(r.IntN(3)*r.IntN(50_000)), 0o644))
}

func (r *randomTree) addDirectory(path string) {
	must(r.t, os.Mkdir(path, 0o750))
	r.addFile(filepath.Join(path, r.newName()))
}

func (r *randomTree) addHardLink(path string) { must(r.t, os.Link(r.anyFile(), path)) }

func (r *randomTree) addSpecial(path string) {
	switch r.IntN(4) {
	case 0:
		must(r.t, unix.Mkfifo(path, 0o640))
	case 1:
		must(r.t, unix.Mknod(path, unix.S_IFSOCK|0o600, 0))
	default:
		must(r.t, os.Symlink([]string{".", "..", "missing"}[r.IntN(3)], path))
	}
}

// replace deletes a file or a directory, and creates another one under its name.
func (r *randomTree) replace(path string, add func(path string)) {
	next := filepath.Join(r.root, r.newName())
	add(next)
	must(r.t, os.RemoveAll(path), os.Rename(next, path))
}

// edit changes the content of a file in place.
func (r *randomTree) edit(path string, change func(f *os.File, before fs.FileInfo) error) {
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	must(r.t, err)
	before, err := f.Stat()
	must(r.t, err, change(f, before), f.Close())
}

func (r *randomTree) grow(f *os.File, before fs.FileInfo) error {
	_, err := f.WriteAt(r.data(5), before.Size())
	return err
}

// rewrite keeps the size and the time of the last change.
func (r *randomTree) rewrite(f *os.File, before fs.FileInfo) error {
	if _, err := f.WriteAt(r.data(int(min(before.Size(), 100))), 0); err != nil {
		return err
	}
	return os.Chtimes(f.Name(), before.ModTime(), before.ModTime())
}

func (r *randomTree) punch(f *os.File, before fs.FileInfo) error {
	return unix.Fallocate(int(f.Fd()), unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_KEEP_SIZE, 0, 1+before.Size()/3)
}

// change makes each kind of change twice, in a random order.
func (r *randomTree) change() {
	changes := []func(){
		func() { r.addFile(r.newPath()) },
		func() { r.addHardLink(r.newPath()) },
		func() { r.addSpecial(r.newPath()) },
		func() { must(r.t, os.Remove(r.anyFile())) },
		func() { must(r.t, os.Rename(r.anyFile(), r.newPath())) },
		func() { must(r.t, os.Rename(r.anySpecial(), r.newPath())) },
		func() { must(r.t, os.Rename(r.anyDirectory(), filepath.Join(r.root, r.newName()))) },
		func() { r.edit(r.anyFile(), r.grow) },
		func() { r.edit(r.anyLinked(), r.grow) },
		func() { r.edit(r.anyFile(), r.rewrite) },
		func() { r.edit(r.anyLinked(), r.rewrite) },
		func() { r.edit(r.anyFile(), r.punch) },
		func() { must(r.t, os.Truncate(r.anyFile(), r.Int64N(1000))) },
		func() { must(r.t, os.Truncate(r.anyFile(), 4<<20)) },
		func() { r.replace(r.anyFile(), r.addDirectory) },
		func() { r.replace(r.anyFile(), r.addSpecial) },
		func() { r.replace(r.anySpecial(), r.addFile) },
		func() { r.replace(r.anySpecial(), r.addDirectory) },
		func() { r.separate(r.anyLinked()) },
		func() { must(r.t, os.Chmod(r.anyFile(), 0o600|fs.FileMode(r.IntN(0o100)))) },
		func() { _ = os.Lchown(r.anyFile(), r.IntN(100), r.IntN(100)) },                 // only root can
		func() { _ = unix.Setxattr(r.anyFile(), "user.color", []byte(r.newName()), 0) }, // not on all file systems
	}
	changes = slices.Concat(changes, changes)
	r.Shuffle(len(changes), func(i, j int) { changes[i], changes[j] = changes[j], changes[i] })
	for _, change := range changes {
		change()
	}
}

// anyDirectory returns a directory below the root.
func (r *randomTree) anyDirectory() string {
	var root syscall.Stat_t
	must(r.t, syscall.Stat(r.root, &root))
	return r.pick(func(st *syscall.Stat_t) bool { return hasType(unix.S_IFDIR)(st) && st.Ino != root.Ino }, r.addDirectory)
}

// separate replaces a hard link with a copy.
func (r *randomTree) separate(path string) {
	content, err := os.ReadFile(path)
	must(r.t, err, os.Remove(path), os.WriteFile(path, content, 0o644))
}
