package node

import (
	"errors"
	"os"
	"os/exec"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/tests/need"
)

// sampleTree returns a directory with each type of file that any user can create.
func sampleTree(t *testing.T) string {
	dir := t.TempDir()
	must(t, os.Mkdir(dir+"/sub", 0o755), os.Symlink("sub", dir+"/link"), unix.Mkfifo(dir+"/fifo", 0o600),
		os.WriteFile(dir+"/sub/file", []byte("text"), 0o600), os.WriteFile(dir+"/sparse", []byte("start"), 0o600), os.Truncate(dir+"/sparse", 1<<20))
	for _, name := range []string{"/a", "/b"} {
		must(t, os.WriteFile(dir+name+"1", []byte("same"), 0o600), os.Link(dir+name+"1", dir+name+"2"))
	}
	return dir
}

func mustDigest(t *testing.T, dir string, batchSize uint64) job.Sums {
	need.PrivilegesIfRoot(t)
	d, err := digestOf(t.Context(), dir, "", batchSize)
	must(t, err)
	return *d
}

func shell(script string) func(dir string) error {
	return func(dir string) error {
		cmd := exec.Command("sh", "-ec", script)
		cmd.Dir = dir
		return cmd.Run()
	}
}

func TestDigestShowsEachDifference(t *testing.T) {
	t.Parallel()
	original := mustDigest(t, sampleTree(t), maxLinked)
	for _, c := range []struct {
		name    string
		change  func(dir string) error
		differs bool
	}{
		{"content", shell("printf test >sub/file"), true},
		{"content of a linked file", shell("printf sane >a1"), true},
		{"zeros at the end", shell("truncate -s +1 sparse"), true},
		{"data in a hole", shell("printf x | dd of=sparse bs=1 seek=900000 conv=notrunc"), true},
		{"name", shell("mv sub/file sub/other"), true},
		{"directory of a file", shell("mv sub/file file"), true},
		{"empty directory", shell("mkdir empty"), true},
		{"type", shell("rm fifo; touch fifo; chmod 600 fifo"), true},
		{"mode", shell("chmod u+s sub/file"), true},
		{"mode of the top", shell("chmod +t ."), true},
		{"link target", shell("ln -sfn ./sub link"), true},
		{"separate hard link", shell("cp -p a1 new; mv new a2"), true},
		{"other pairs of hard links", shell("mv a2 new; mv b2 a2; mv new b2"), true},
		{"owner", func(dir string) error { return os.Lchown(dir+"/link", 7, -1) }, true},
		{"group", func(dir string) error { return os.Lchown(dir+"/sub", -1, 7) }, true},
		{"extended attribute", func(dir string) error { return unix.Setxattr(dir+"/sub", "user.color", nil, 0) }, true},

		{"time", func(dir string) error { return os.Chtimes(dir+"/sub/file", time.Time{}, time.Unix(1, 0)) }, false},
		{"socket", func(dir string) error { return unix.Mknod(dir+"/socket", unix.S_IFSOCK, 0) }, false},
		{"hard link outside", func(dir string) error { return os.Link(dir+"/sub/file", dir+".outside") }, false},
		{"zeros instead of a hole", func(dir string) error {
			return os.WriteFile(dir+"/sparse", append([]byte("start"), make([]byte, 1<<20-5)...), 0o600)
		}, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := sampleTree(t)
			err := c.change(dir)
			if errors.Is(err, unix.EPERM) || errors.Is(err, unix.EOPNOTSUPP) {
				need.Missing(t, "needs root, and a file system with extended attributes: %v", err)
			}
			must(t, err)
			changed := mustDigest(t, dir, maxLinked)
			if differs := changed != original; differs != c.differs {
				t.Errorf("the digests differ: %t, want %t", differs, c.differs)
			}
			if mustDigest(t, dir, 1) != changed {
				t.Error("the digest depends on the size of the batches")
			}
		})
	}
}

func TestDigestReadsNothingOutsideVolume(t *testing.T) {
	t.Parallel()
	dir, outside := sampleTree(t), t.TempDir()
	must(t, os.Symlink(outside, dir+"/outside"))
	before := mustDigest(t, dir, maxLinked)
	must(t, os.WriteFile(outside+"/file", nil, 0o600))
	_ = unix.Setxattr(outside, "user.color", nil, 0) // not on all file systems
	if mustDigest(t, dir, maxLinked) != before {
		t.Error("the digest has followed a link")
	}
}
