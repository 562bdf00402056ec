package disk

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/tests/need"
)

func TestCommandExitsWhileANetworkMountHangs(t *testing.T) {
	const variable = "KELP_TEST_HANGING_DIR"
	if dir := os.Getenv(variable); dir != "" {
		_, err := Ask(t.Context(), Request{Dir: dir, Limit: time.Second}, func() (Space, error) {
			t.Error("a thread of the command uses the mount")
			return Space{}, nil
		})
		if !errors.As(err, new(*HangError)) {
			t.Errorf("got %v", err)
		}
		return
	}
	need.Privileges(t)
	nas := t.TempDir()
	link := t.TempDir() + "/backups"
	if err := os.Symlink(nas, link); err != nil {
		t.Fatal(err)
	}
	server, err := os.OpenFile("/dev/fuse", os.O_RDWR, 0)
	if err != nil {
		need.Missing(t, "needs FUSE: %v", err)
	}
	defer server.Close()
	if err := unix.Mount("nas", nas, "fuse", 0, fmt.Sprintf("fd=%d,rootmode=40000,user_id=0,group_id=0", server.Fd())); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = unix.Unmount(nas, unix.MNT_DETACH) })
	for _, dir := range []string{nas + "/kelp", link + "/kelp"} { // the second lookup waits behind the first
		cmd := exec.Command(os.Args[0], "-test.run="+t.Name())
		cmd.Env = append(os.Environ(), variable+"="+dir)
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("%s: %v: %s", dir, err, out)
		}
	}
}
