package btrfs

import (
	"testing"

	"github.com/kelp-project/kelp/pkg/internal/child"
	"github.com/kelp-project/kelp/pkg/volumes/internal/btrfs/btrfstest"
	"github.com/kelp-project/kelp/tests/need"
)

func TestCloneSharesBlocksWithoutCopyOnWrite(t *testing.T) {
	t.Parallel()
	need.Programs(t, "chattr", "lsattr")
	mount := t.TempDir()
	btrfstest.Mount(t, mount, 256<<20)
	shell := func(dir, script string) string {
		t.Helper()
		out, err := child.Output(t.Context(), "sh", "-ec", `mkdir -p "$1"; cd "$1"; fill() { head -c "$1" /dev/urandom >"$2"; }; `+script, "sh", dir)
		if err != nil {
			t.Fatal(err)
		}
		return out
	}
	for _, c := range []struct{ name, script string }{
		{"volume", "chattr +C .; mkdir sub; fill 64K small; fill 2M sub/large"},
		{"older-files", "mkdir sub; fill 64K small; fill 2M sub/large; chattr +C .; fill 64K later"},
		{"subdirectory", "mkdir sub; chattr +C sub; fill 64K sub/small; fill 64K other; chown 7:8 sub; chmod 2751 sub"},
		{"file", "touch db; chattr +C db; fill 64K db; ln db link; ln -s db symlink; mkfifo fifo; chown 7:8 db; chmod 4644 db"},
		{"mount-option", "mount -o remount,nodatacow " + mount + "; fill 64K after"},
	} {
		dir := mount + "/" + c.name
		shell(dir, c.script+"; sync -f .")
		if err := Clone(t.Context(), dir, dir+"-clone"); err != nil {
			t.Fatalf("%s: %v", c.name, err)
		}
		const describe = `find . -printf '%p %y %m %U:%G %n %T@\n' | sort; find . -type f,d -exec lsattr -d {} + | sort`
		if got, want := shell(dir+"-clone", describe), shell(dir, describe); got != want {
			t.Errorf("%s: the clone has\n%s\nwant\n%s", c.name, got, want)
		}
		const copied = `sync -f .; btrfs filesystem du --raw -s . | awk 'NR == 2 { print ($1 > 0 && $2 == 0) ? "none" : $2 }' | tr -d '\n'`
		if got := shell(dir+"-clone", copied); got != "none" {
			t.Errorf("%s: the clone has %s bytes of its own", c.name, got)
		}
	}
}
