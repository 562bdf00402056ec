package restic

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/volumes/internal/confined"
	"github.com/kelp-project/kelp/tests/need"
)

func TestVersions(t *testing.T) {
	t.Parallel()
	for output, want := range map[string]string{
		"restic 0.13.1 compiled with go1.18":           "too old",
		"restic 0.14.0 compiled with go1.19.8":         "false false",
		"restic 0.16.4 compiled with go1.22.2":         "true false",
		"restic 0.18.1 (2c4a49a) compiled with go1.25": "true true",
		"restic 1.0.0-dev":                             "true true",
		"rustic 0.9":                                   "is not restic",
	} {
		p, err := parseVersion("restic", output)
		if got := fmt.Sprint(p.RestoresHoles(), p.RestoresChanges()); err == nil && got != want || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %s, %v; want %s", output, got, err, want)
		}
	}
}

func TestOnlyDeletedFilesMayBeMissingInBackup(t *testing.T) {
	t.Parallel()
	for cause, want := range map[string]string{
		`{"Op":"lstat","Path":"d/journal","Err":2}`:                "",
		`{"message":"lstat d/journal: no such file or directory"}`: "",
		`{"Op":"read","Path":"d/db","Err":5}`:                      "/: input/output error",
		`{"message":"read d/db: input/output error"}`:              "read d/db: input/output error",
	} {
		var out output
		fmt.Fprintf(&lines{each: out.complaint}, `{"message_type":"error","error":%s,"during":"archival","item":"/"}`+"\n", cause)
		if out.unreadable != want {
			t.Errorf("%s: the unreadable file is %q, want %q", cause, out.unreadable, want)
		}
	}
}

// restic 0.14 reports a directory that it cannot list without a cause, and with a relative path.
func TestUnreadableDirectoryIsNotTakenForDeleted(t *testing.T) {
	t.Parallel()
	need.PrivilegesIfRoot(t)
	dir := t.TempDir()
	if err := os.MkdirAll(dir+"/volume/unreadable", 0o700); err != nil {
		t.Fatal(err)
	}
	for name, fails := range map[string]bool{"unreadable": true, "deleted": false} {
		program := t.TempDir() + "/backup"
		script := fmt.Sprintf(`echo '{"message_type":"error","error":{},"during":"archival","item":"volume/%s"}' >&2
			echo '{"message_type":"summary","snapshot_id":"0123abcd"}'; exit 3`, name)
		syscall.ForkLock.RLock() // a file cannot run while a child of another test has it open for writing
		err := os.WriteFile(program, []byte("#!/bin/sh\n"+script), 0o700)
		if syscall.ForkLock.RUnlock(); err != nil {
			t.Fatal(err)
		}
		_, err = Repository{Program: Program{Path: program}}.Backup(t.Context(), dir+"/volume")
		if (err != nil) != fails || fails && !strings.Contains(err.Error(), "cannot read volume/unreadable") {
			t.Errorf("with a directory that is %s, the error is %v", name, err)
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
