package payload

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/node/payload/bundle"
	"github.com/kelp-project/kelp/tests/need"
)

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// needRestic skips a test unless make build has embedded restic.
func needRestic(t *testing.T) {
	t.Helper()
	if _, err := fs.Stat(embedded, "embedded/"+resticSet+".json"); err != nil {
		need.Missing(t, "needs the programs that make build embeds: %v", err)
	}
}

// fakeRestic returns a set whose files contain a text.
func fakeRestic(t *testing.T, text string) fs.FS {
	t.Helper()
	in, out := t.TempDir(), t.TempDir()
	for _, name := range []string{resticLoader, resticLibc, resticProgram} {
		must(t, os.WriteFile(filepath.Join(in, name), []byte(text), 0o644))
	}
	_, err := bundle.Pack(in, resticSet, out)
	must(t, err)
	return os.DirFS(out)
}

func expectVersion(t *testing.T, cmd *exec.Cmd) {
	t.Helper()
	out, err := cmd.CombinedOutput()
	if err != nil || !strings.HasPrefix(string(out), "restic 0.18.") || !strings.HasSuffix(string(out), runtime.GOARCH+"\n") {
		t.Errorf("%s: %v\n%s", cmd, err, out)
	}
}

// The host has no C library, and tells its own programs to preload a library.
func TestResticNeedsNoFileOfHost(t *testing.T) {
	needRestic(t)
	need.Privileges(t)
	root := t.TempDir()
	command, release, err := Restic(t.Context(), root+"/bin")
	must(t, err, os.Mkdir(root+"/etc", 0o755), os.WriteFile(root+"/etc/ld.so.preload", []byte("/lib/agent.so\n"), 0o644))
	defer release()
	for i := range command {
		command[i] = strings.TrimPrefix(command[i], root)
	}
	cmd := exec.CommandContext(t.Context(), command[0], append(command[1:], "version")...)
	cmd.Dir, cmd.Env, cmd.SysProcAttr = "/", []string{}, &syscall.SysProcAttr{Chroot: root}
	expectVersion(t, cmd)
}

func TestResticRunsIfItsDiskIsUnusable(t *testing.T) {
	needRestic(t)
	need.Privileges(t)
	for name, c := range map[string]struct {
		flags   uintptr
		options string
	}{"full": {options: "size=1m"}, "read-only": {flags: unix.MS_RDONLY}, "noexec": {flags: unix.MS_NOEXEC}} {
		t.Run(name, func(t *testing.T) {
			disk := t.TempDir()
			must(t, unix.Mount("tmpfs", disk, "tmpfs", c.flags, c.options))
			t.Cleanup(func() { must(t, unix.Unmount(disk, unix.MNT_DETACH)) })
			command, release, err := Restic(t.Context(), disk+"/bin")
			must(t, err)
			expectVersion(t, exec.CommandContext(t.Context(), command[0], append(command[1:], "version")...))
			release()
			if target, _ := os.Readlink(command[0]); strings.Contains(target, resticLoader) {
				t.Errorf("%s still takes memory", target)
			}
		})
	}
}

func TestStartDoesNotUnpackRestic(t *testing.T) {
	needRestic(t)
	dirs := newDirs(t)
	must(t, Unpack(t.Context(), dirs))
	if found, _ := filepath.Glob(filepath.Join(dirs.Bin, versionsDir, resticSet+"*")); len(found) > 0 {
		t.Errorf("a start has unpacked %s", found)
	}
}

func TestResticFollowsUpgradeAndRollbackAndSparesOtherPrograms(t *testing.T) {
	t.Parallel()
	dirs := newDirs(t)
	mustUnpack(t, programs(t, map[string]string{"runc": "r"}), dirs)
	must(t, os.WriteFile(dirs.Bin+"/restic", []byte("of the user"), 0o755), os.Chmod(dirs.Bin+"/restic", 0o755))
	for _, text := range []string{"old", "new", "old"} {
		src := fakeRestic(t, text)
		var callers sync.WaitGroup
		for range 4 {
			callers.Go(func() {
				command, _, err := restic(t.Context(), src, dirs.Bin)
				if err != nil {
					t.Error(err)
					return
				}
				if content, err := os.ReadFile(command[0]); string(content) != text || !strings.HasPrefix(command[0], dirs.Bin) {
					t.Errorf("%s contains %q, %v; want %q", command[0], content, err, text)
				}
			})
		}
		callers.Wait()
		if found, _ := filepath.Glob(filepath.Join(dirs.Bin, versionsDir, resticSet+"-*")); len(found) != 1 {
			t.Errorf("the versions of restic are %s", found)
		}
	}
	wantContent(t, dirs.Bin+"/restic", "of the user")
	wantContent(t, dirs.Bin+"/runc", "r")
}
