package restic

import (
	"errors"
	"fmt"
	"os"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/volumes/internal/confined"
	"github.com/kelp-project/kelp/tests/need"
)

func TestOnlyDeletedFilesMayBeMissingInBackup(t *testing.T) {
	t.Parallel()
	for cause, want := range map[string]string{
		`{"message":"lstat d/journal: no such file or directory"}`: "",
		`{"message":"read d/db: input/output error"}`:              "read d/db: input/output error",
	} {
		var out output
		fmt.Fprintf(&lines{each: out.complaint}, `{"message_type":"error","error":%s,"during":"archival","item":"/"}`+"\n", cause)
		if out.unreadable != want {
			t.Errorf("%s: the unreadable file is %q, want %q", cause, out.unreadable, want)
		}
	}
}

func TestConfinedThreadFollowsNoLinks(t *testing.T) {
	t.Parallel()
	need.Privileges(t)
	dir := t.TempDir()
	if err := os.Symlink(t.TempDir(), dir+"/link"); err != nil {
		t.Fatal(err)
	}
	err := confined.OnOwnThread(func() error {
		if err := confined.Restrict(dir, true); err != nil {
			return err
		}
		_, err := os.ReadDir(dir + "/link")
		return errors.Join(err, os.WriteFile(dir+"/file", nil, 0o600))
	})
	if !errors.Is(err, unix.ELOOP) || !errors.Is(err, unix.EROFS) {
		t.Errorf("reading through a link and writing returned %v", err)
	}
	if _, err := os.ReadDir(dir + "/link"); err != nil {
		t.Errorf("the mount affects other threads: %v", err)
	}
}
