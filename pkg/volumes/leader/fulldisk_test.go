//go:build e2e

package leader

import (
	"bytes"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/kelp-project/kelp/pkg/host/fencing"
	"github.com/kelp-project/kelp/pkg/volumes/internal/operation"
	"github.com/kelp-project/kelp/pkg/volumes/planning"
)

func TestFullDiskOfSnapshotsLosesNothing(t *testing.T) {
	w := newWorld(t)
	mountDisk(t, w.dir.Path)
	w.lead(fencing.Epoch{})
	dir := w.provision("data", "agent", "first")
	w.backUp("first", 1)
	before := packsIn(t, w.dir.Path)

	writeRandom(dir+"/large", 2*diskSize)
	w.write(dir, "second")
	var moved planning.Result
	var moving sync.WaitGroup
	writeRandom(w.provision("other", "server", "other")+"/large", 2*diskSize)
	// The move starts when the backup has filled the disk.
	var once sync.Once
	var serving sync.Mutex // two packs that are written together can both fail
	w.setIntercept(func(next http.Handler, res http.ResponseWriter, req *http.Request) {
		body, _ := io.ReadAll(req.Body) // the endpoint rejects a short one
		req.Body = io.NopCloser(bytes.NewReader(body))
		serving.Lock()
		defer serving.Unlock()
		if next.ServeHTTP(res, req); packsIn(t, w.dir.Path) != before {
			once.Do(func() {
				moving.Go(func() { moved = w.Move(t.Context(), "shop/other", "agent", nil) })
			})
		}
	})
	set, err := w.Backup(t.Context(), operation.BackupRequest{Name: "second", To: w.dir, Claims: []string{"shop/data"}}, nil)
	once.Do(func() { t.Error("the backup has stored no pack") })
	moving.Wait()
	if err != nil || len(set.Lacking) != 1 || !strings.Contains(set.Lacking[0].Reason, "no space left on device") {
		t.Errorf("the set is %+v, %v", set, err)
	}
	expectError(t, moved.Err, "no space left on device")
	w.expect("other", "server", "other")
	w.settle()
	if after := packsIn(t, w.dir.Path); after != before {
		t.Errorf("the failed operations have changed the data from\n%s\nto\n%s", before, after)
	}

	writeRandom(w.dir.Path+"/filler", diskSize)
	must(t, w.Restore(t.Context(), planning.RestoreRequest{Claim: "shop/data"}, nil).Err, os.Remove(w.dir.Path+"/filler"))
	w.expect("data", "agent", "first")
	w.plainRestic("shop/data", "check", "--read-data")
}

// packsIn lists the packs of all repositories.
func packsIn(t *testing.T, dir string) string {
	packs, err := filepath.Glob(dir + "/volumes/*/data/*/*")
	must(t, err)
	return strings.Join(packs, "\n")
}

func TestFullDiskOfVolumeLosesNothing(t *testing.T) {
	w := newWorld(t)
	storage := w.machines["agent"].Paths.LocalStorage
	mountDisk(t, storage)
	w.lead(fencing.Epoch{})
	dir := w.provision("data", "agent", "first")
	writeRandom(dir+"/large", 2<<20)
	writeRandom(storage+"/filler", diskSize)
	w.backUp("first", 1)
	restore := func() error { return w.Restore(t.Context(), planning.RestoreRequest{Claim: "shop/data"}, nil).Err }
	expectError(t, restore(), "no space left on device")

	// Now the disk fills up while restic writes.
	must(t, os.Remove(storage+"/filler"))
	w.write(dir, "second")
	want := describe(t, dir)
	var once sync.Once
	w.setIntercept(func(next http.Handler, res http.ResponseWriter, req *http.Request) {
		if strings.Contains(req.URL.Path, "/index/") {
			once.Do(func() { writeRandom(storage+"/filler", diskSize) })
		}
		next.ServeHTTP(res, req)
	})
	expectError(t, restore(), "no space left on device")
	if got := describe(t, w.expect("data", "agent", "second")); got != want {
		t.Errorf("the failed restore has changed the volume from\n%s\nto\n%s", want, got)
	}
	must(t, os.Remove(storage+"/filler"))
	expectFiles(t, storage+"/*", 2) // the directory and its marker: the backup has found no room for a history
	must(t, restore())
	w.expect("data", "agent", "first")
}

// restic must not copy a disk that is mounted in a volume.
func TestBackupLeavesOutFullDiskInVolume(t *testing.T) {
	w := newWorld(t)
	w.lead(fencing.Epoch{})
	dir := w.provision("data", "agent", "first")
	mountDisk(t, dir+"/mounted")
	writeRandom(dir+"/mounted/filler", diskSize)
	if set := w.backUp("first", 1); set.Bytes != int64(len("first")) {
		t.Errorf("the backup has %d bytes", set.Bytes)
	}
}
