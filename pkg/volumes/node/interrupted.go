package node

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"

	"github.com/containerd/log"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/volumes/internal/freezer"
	"github.com/kelp-project/kelp/pkg/volumes/internal/hook"
)

// unfinished is what the next start must do if kelp is killed during a backup.
type unfinished struct {
	Post *hook.Hook `json:"post,omitempty"`

	file string
}

// record writes u to a file, which the caller removes when it is done.
func (m Machine) record(u unfinished) (string, error) {
	if err := os.MkdirAll(m.Paths.VolumeHooks, 0o700); err != nil {
		return "", fmt.Errorf("record backup: %w", err)
	}
	file := filepath.Join(m.Paths.VolumeHooks, rand.Text()+".json")
	return file, atomicfile.WriteJSON(file, u)
}

// finishInterrupted releases the pods and runs the post hooks that an earlier process has left. A frozen
// container runs no command, so the hook of a fenced pod waits for its thaw in the group later.
func (m Machine) finishInterrupted(ctx context.Context, later *sync.WaitGroup) {
	entries, _ := os.ReadDir(m.Paths.VolumeHooks) // missing until the first hook
	var left []unfinished
	for _, e := range entries {
		u := unfinished{file: filepath.Join(m.Paths.VolumeHooks, e.Name())}
		_, _ = atomicfile.ReadJSON(u.file, &u) // nothing followed a write that did not finish
		left = append(left, u)
	}
	if err := m.releaseInterrupted(); err != nil {
		log.G(ctx).WithError(err).Error("failed to thaw pods of interrupted backup")
	}
	for _, u := range left {
		if u.Post == nil || !m.freezer().IsHeld(u.Post.Pod) {
			m.finish(ctx, u)
			continue
		}
		later.Go(func() {
			if m.awaitThaw(ctx, u.Post.Pod) == nil {
				m.finish(ctx, u)
			}
		})
	}
}

func (m Machine) releaseInterrupted() error {
	f := m.freezer()
	holders, err := f.Holders(freezer.Backup)
	failed := []error{err}
	for _, h := range holders {
		failed = append(failed, f.Release(h))
	}
	return errors.Join(failed...)
}

// awaitThaw waits until nobody holds the pod with a UID.
func (m Machine) awaitThaw(ctx context.Context, uid string) error {
	return poll.Forever(ctx, func(context.Context) error {
		if m.freezer().IsHeld(uid) {
			return errors.New("the pod is frozen")
		}
		return nil
	})
}

// finish runs the post hook of a record, if it has one, and removes the record.
func (m Machine) finish(ctx context.Context, u unfinished) {
	if u.Post != nil {
		err := m.Exec(ctx, *u.Post)
		if ctx.Err() != nil {
			return
		}
		if err != nil {
			log.G(ctx).WithError(err).WithField("name", u.Post.Name).Warn("failed to run hook of interrupted backup")
		}
	}
	_ = os.Remove(u.file) // at worst the hook runs again
}
