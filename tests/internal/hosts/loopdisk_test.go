//go:build e2e

package hosts

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func TestPowerCycleLosesWhatWasNotSynced(t *testing.T) {
	h, err := openLab(t).Boot(t.Context(), Spec{Name: "loop", LoopDisk: true})
	if err != nil {
		t.Fatal(err)
	}
	const dirs = "/etc /var/lib/kelp /var/lib/kubelet"
	const write = `for dir in ` + dirs + `; do echo kept >$dir/synced; sync $dir/synced $dir; done
for dir in ` + dirs + `; do echo lost >$dir/unsynced; done`
	if _, err := h.Shell(t.Context(), write); err != nil {
		t.Fatal(err)
	}
	if err := h.PowerCycle(t.Context()); err != nil {
		t.Fatal(err)
	}
	got, err := h.Shell(t.Context(), `for dir in `+dirs+`; do cat $dir/*synced; done`)
	if err != nil || got != "kept\nkept\nkept\n" {
		t.Errorf("the files have %q, %v", got, err)
	}

	device, err := h.loopDevice(t.Context())
	if err != nil || device == "" {
		t.Fatalf("the loop device is %q, %v", device, err)
	}
	if err := h.Stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	Eventually(t, time.Minute, "the loop device is released", func(context.Context) error {
		file, _ := os.ReadFile(filepath.Join("/sys/block", filepath.Base(device), "loop/backing_file")) // missing after the release
		if strings.Contains(string(file), h.Name+"/disk") {
			return errors.New(string(file))
		}
		return nil
	})
}
