package setup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/child"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
	"github.com/kelp-project/kelp/tests/need"
)

const (
	volume    = "pvc-01234567-89ab-cdef-0123-456789abcdef_shop_data"
	otherLine = "/dev/other /other ext4 defaults 0 0"
)

var inFile = Request{Size: 200 << 20}

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// host has a disk with ext4, a volume, a trash, and the kubelet's mount of that volume.
type host struct {
	Machine
	t    *testing.T
	root string
	pod  string // where the kubelet has mounted the volume
	rows string // that the pod has written
}

func newHost(t *testing.T) *host {
	need.Privileges(t)
	need.Programs(t, "btrfs", "mkfs.btrfs", "mkfs.ext4", "wipefs", "losetup")
	h := &host{t: t, root: t.TempDir()}
	h.Machine = Machine{Storage: h.root + "/data dir/storage", RunDir: t.TempDir(), Fstab: h.root + "/fstab", Reload: func(context.Context) {}}
	h.pod = h.root + "/pods/01234567-89ab-cdef-0123-456789abcdef/volumes/local/data"
	h.shell(`truncate -s 400M "$1"; mkfs.ext4 -q "$1"; mount -o loop "$1" .`, t.TempDir()+"/disk")
	t.Cleanup(func() { must(t, unmount(h.root)) })
	h.shell(`printf %s "$4" >fstab; mkdir -p "$1/$2" "$1/.trash/aaaaaaaaaa/data" "$3"; mount --bind "$1/$2" "$3"
		echo deleted >"$1/.trash/aaaaaaaaaa/data/file"; cd "$3"
		echo text >file; chown 7:8 file; chmod 4750 file; ln file hard; ln -s /missing soft; mkfifo pipe; truncate -s 1G sparse`,
		h.Storage, volume, h.pod, otherLine)
	must(t, h.storage().Mark(volume))
	h.write()
	return h
}

func (h *host) shell(script string, args ...string) string {
	h.t.Helper()
	out, err := child.Output(context.Background(), "sh", append([]string{"-ec", `cd "$0"; ` + script, h.root}, args...)...)
	must(h.t, err)
	return out
}

// spareDisk returns a new loop device.
func (h *host) spareDisk() string {
	device := h.shell(`truncate -s 200M "$1"; losetup --find --show "$1"`, h.t.TempDir()+"/spare")
	h.t.Cleanup(func() { h.shell(`losetup --detach "$1"`, device) })
	return device
}

// write adds a row as a container would, and reports whether the kubelet would have started it.
func (h *host) write() bool {
	h.t.Helper()
	dir := filepath.Join(h.Storage, volume)
	_, err := volumedir.Guard{Paths: config.Paths{LocalStorage: h.Storage}}.Check(h.t.Context(), dir, nil)
	if refusal, refused := errors.AsType[volumedir.Refusal](err); refused && refusal.StopsContainers() {
		return false
	}
	must(h.t, err)
	if !exists(h.pod) {
		h.shell(`mkdir "$2"; mount --bind "$1" "$2"`, dir, h.pod)
	}
	row := fmt.Sprint(len(h.rows), ",")
	h.shell(`printf %s "$2" >>"$1/rows"`, h.pod, row)
	h.rows += row
	return true
}

// reboot removes all mounts and the run directory, and mounts what the fstab has.
func (h *host) reboot() {
	must(h.t, unmount(h.pod), os.Remove(h.pod), unmount(h.staging()), unmount(h.Storage))
	h.RunDir = h.t.TempDir()
	h.shell(`if grep -q btrfs fstab; then mount --fstab fstab --target "$1"; fi`, h.Storage)
}

// start takes some steps of a setup while the pod writes.
func (h *host) start(request Request, steps func(*run) []step) *run {
	h.t.Helper()
	plan, err := h.Plan(h.t.Context(), request)
	must(h.t, err)
	r, err := plan.begin(h.t.Context(), nil)
	must(h.t, err)
	for _, next := range steps(r) {
		must(h.t, next(h.t.Context()))
		h.write()
	}
	return r
}

func (h *host) setUp(request Request) error {
	plan, err := h.Plan(h.t.Context(), request)
	if err == nil {
		_, err = plan.Run(h.t.Context(), nil)
	}
	return err
}

// expectRows checks that the pod can write, and that a type of file system has all its rows.
func (h *host) expectRows(system string) {
	h.t.Helper()
	if !h.write() {
		h.t.Fatal("the pod cannot start")
	}
	got := h.shell(`stat -fc %T "$1"; cat "$1/rows"`, filepath.Join(h.Storage, volume))
	if want := system + "\n" + h.rows; got != want {
		h.t.Fatalf("the volume has %q, want %q", got, want)
	}
}

// expectDone checks the new directory against the old one, before and after a reboot.
func (h *host) expectDone() {
	h.t.Helper()
	h.expectRows("btrfs")
	h.reboot()
	h.expectRows("btrfs")
	const list = `cd "$1"; find . -type d -printf '%p %m\n' -o ! -name rows -printf '%p %y %m %U:%G %n %s %T@ %l\n' | sort; cat .trash/*/data/file`
	if got, want := h.shell(list, h.Storage), h.shell(list, h.Storage+".old"); got != want {
		h.t.Errorf("the new directory has\n%s\nand the old one\n%s", got, want)
	}
	if lines := strings.Split(h.shell("cat fstab"), "\n"); len(lines) != 2 || lines[0] != otherLine {
		h.t.Errorf("the fstab has %q", lines)
	}
	if left := h.shell(`ls "data dir" | grep -v img | xargs`); left != "agent storage storage.old" {
		h.t.Errorf("the data directory has %s", left)
	}
	h.expectError(h.setUp(inFile), "on btrfs already")
}

func (h *host) expectError(err error, text string) {
	h.t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		h.t.Fatalf("the error is %v, want one with %q", err, text)
	}
}
