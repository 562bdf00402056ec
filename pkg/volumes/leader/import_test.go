package leader

import (
	"context"
	"errors"
	"io"
	"os"
	"sync/atomic"
	"testing"

	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/internal/progress"
	"github.com/kelp-project/kelp/pkg/volumes/node"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// importOf returns an import into shop/data of a file with some content, and another one of a size. It
// calls midway when the node has got a part.
func (w *world) importOf(content string, size int64, midway func()) planning.ImportRequest {
	dir := w.t.TempDir()
	w.write(dir, content)
	writeRandom(dir+"/large", size)
	s, err := node.DirectorySource(w.t.Context(), dir, w.dir.Path)
	must(w.t, err)
	return planning.ImportRequest{Claim: "shop/data", Send: func(ctx context.Context, to io.Writer, _ progress.Func) error {
		return s.Send(ctx, to, func(u progress.Update) {
			if u.Done > 2<<20 && midway != nil {
				midway()
				midway = nil
			}
		})
	}}
}

func TestImportReplacesFilesOnlyOnRequest(t *testing.T) {
	w := newWorld(t)
	var chunks atomic.Int64
	send := w.Jobs.SendData
	w.Jobs.SendData = func(ctx context.Context, method, path string, body []byte) (string, error) {
		text, err := send(ctx, method, path, body)
		if len(body) > 0 && chunks.Add(1)%2 == 0 {
			return "", errors.New("the response was lost")
		}
		return text, err
	}
	w.lead(fencing.Epoch{})
	dir := w.provision("data", "agent", "")
	must(t, os.Remove(dir+"/file"), w.Import(t.Context(), w.importOf("first", 5<<20, func() {
		_, err := volumedir.At(w.machines["agent"].Paths.LocalStorage).CheckMount(t.Context(), dir)
		expectError(t, err, "is being imported")
		expectError(t, w.Import(t.Context(), w.importOf("other", 0, nil), nil).Err, "an import of claim shop/data is in progress")
	}), nil).Err)
	w.expectTrash()
	expectError(t, w.Import(t.Context(), w.importOf("second", 0, nil), nil).Err, "not empty")
	w.expect("data", "agent", "first")

	r := w.importOf("second", 0, nil)
	r.Node = "server"
	expectError(t, w.Import(t.Context(), r, nil).Err, "its volume is on node agent")
	r.Replace = true
	must(t, w.Import(t.Context(), r, nil).Err)
	w.expect("data", "server", "second")
	w.expectTrash("replaced on agent: first")
}

func TestFailedImportLeavesVolumeAsItWas(t *testing.T) {
	w := newWorld(t)
	storage := w.machines["agent"].Paths.LocalStorage
	mountDisk(t, storage)
	stop := w.lead(fencing.Epoch{})
	dir := w.provision("data", "agent", "")
	must(t, os.Remove(dir+"/file"))
	fails := func(ctx context.Context, want string, size int64, midway func()) {
		t.Helper()
		expectError(t, w.Import(ctx, w.importOf("imported", size, midway), nil).Err, want)
		w.settle()
		for _, pattern := range []string{dir + "/large", storage + "/.staging*", storage + "/*.hold"} {
			expectFiles(t, pattern, 0)
		}
	}
	const size = diskSize / 2
	fails(t.Context(), "free", diskSize, nil)
	fails(t.Context(), "free", size, func() { writeRandom(storage+"/other", size) })
	must(t, os.Remove(storage+"/other"))
	interrupted, interrupt := context.WithCancel(t.Context())
	fails(interrupted, "no files were imported", size, interrupt)
	fails(t.Context(), "canceled", size, func() { must(t, w.Cancel(t.Context(), "shop/data", nil)) })
	fails(t.Context(), "repeat the command", size, func() { stop(); w.lead(fencing.Epoch{}) })
	fails(t.Context(), "not empty", size, func() { w.write(dir, "written meanwhile") })
	w.expect("data", "agent", "written meanwhile")
}
