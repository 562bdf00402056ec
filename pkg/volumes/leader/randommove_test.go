package leader

import (
	"context"
	"fmt"
	"os"
	"sync"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/volumes/internal/job"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
	"github.com/kelp-project/kelp/tests/need"
)

func TestMoveCopiesRandomChanges(t *testing.T) {
	t.Parallel()
	for seed := range 4 {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			if seed >= 2 {
				need.Time(t) // the others have each special change
			}
			w := newWorld(t)
			dir := w.provision("data", "agent", "unchanged")
			tree := newRandomTree(t, dir+"/tree", byte(seed))
			// Each seed also has the changes that restic 0.18 gets wrong by itself.
			tree.addLarge(dir + "/grows")
			tree.addDirectory(dir + "/directory")
			must(t, unix.Mkfifo(dir+"/fifo", 0o600))
			replacesDirectory := seed == 1 // then all files are written again

			firstPassDone, changed := make(chan struct{}), make(chan struct{})
			stopping := sync.OnceFunc(func() { close(firstPassDone) })
			w.beforeJobs(func(_ string, j *job.Job) {
				if j.Kind == job.Hold {
					stopping()
					select {
					case <-changed:
					case <-t.Context().Done():
					}
				}
				if j.Afresh {
					t.Error("the copy of the second pass differs from its source")
				}
			})
			w.lead(fencing.Epoch{})
			moved := make(chan planning.Result, 1)
			background(t, func(ctx context.Context) error { moved <- w.Move(ctx, "shop/data", "server", nil); return nil })
			select {
			case <-firstPassDone:
			case early := <-moved:
				t.Fatalf("the move has ended as %+v", early)
			}
			tree.change()
			tree.edit(dir+"/grows", tree.grow)
			tree.replace(dir+"/fifo", tree.addFile)
			if replacesDirectory {
				tree.replace(dir+"/directory", func(path string) { must(t, os.Symlink(".", path)) })
			}
			want := inventory(t, dir)
			earlier, _ := os.Open(w.stagedFile("server", "file")) // while it is open, no other file gets its inode
			defer earlier.Close()
			close(changed)

			must(t, (<-moved).Err)
			dir = w.expect("data", "server", "unchanged")
			expectInventory(t, dir, want)
			if replacesDirectory {
				return
			}
			before, err := earlier.Stat()
			after, _ := os.Stat(dir + "/file")
			if err != nil || !os.SameFile(before, after) {
				t.Errorf("the second pass has written a file again that had not changed: %v", err)
			}
		})
	}
}
