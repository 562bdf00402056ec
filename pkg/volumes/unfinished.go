package volumes

import (
	"context"
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// unfinished is what the next start must do if kelp is killed during a backup.
type unfinished struct {
	Frozen []string `json:"frozen,omitempty"` // the control files of cgroups
	Post   *hook    `json:"post,omitempty"`
}

// record writes u to a file, which the caller removes when it is done.
func (m Machine) record(u unfinished) (string, error) {
	if err := os.MkdirAll(m.paths.VolumeHooks, 0o700); err != nil {
		return "", fmt.Errorf("record backup: %w", err)
	}
	file := filepath.Join(m.paths.VolumeHooks, rand.Text()+".json")
	return file, atomicfile.WriteJSON(file, u)
}

// finishInterrupted thaws the pods and runs the post hooks that an earlier process has left.
func (m Machine) finishInterrupted(ctx context.Context) {
	entries, _ := os.ReadDir(m.paths.VolumeHooks) // missing until the first hook
	left := map[string]unfinished{}
	for _, e := range entries {
		var u unfinished
		file := filepath.Join(m.paths.VolumeHooks, e.Name())
		_, _ = atomicfile.ReadJSON(file, &u) // nothing followed a write that did not finish
		freezerAt(m.cgroups).thawAll(u.Frozen)
		left[file] = u
	}
	for file, u := range left {
		if u.Post != nil {
			if err := m.exec(ctx, *u.Post); ctx.Err() != nil {
				return
			} else if err != nil {
				log.G(ctx).WithError(err).WithField("name", u.Post.Name).Warn("failed to run hook of interrupted backup")
			}
		}
		_ = os.Remove(file) // at worst the hook runs again
	}
}
