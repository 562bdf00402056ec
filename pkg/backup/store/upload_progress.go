package store

import (
	"encoding/json"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/progress"
)

// progressSuffix is that of the file in which the server says how far the upload of a snapshot has come. A
// command that waits for the same upload shows it.
const progressSuffix = ".upload" + partialSuffix

// counter reports the bytes that the client of the bucket has sent. That reads as many from it.
type counter struct {
	show  progress.Func
	step  string
	total int64
	done  atomic.Int64
}

func newCounter(show progress.Func, step string, total int64) *counter {
	show.Step(step)
	return &counter{show: show, step: step, total: total}
}

// Read implements io.Reader.
func (c *counter) Read(p []byte) (int, error) {
	done := c.done.Add(int64(len(p)))
	c.show.Bytes(c.step, min(done, c.total), c.total) // a request can be repeated
	return len(p), nil
}

// recordProgress returns a function that writes updates next to a snapshot, at most once a second.
func recordProgress(snapshot string) (_ progress.Func, remove func()) {
	var mu sync.Mutex
	var written time.Time
	record := func(u progress.Update) {
		mu.Lock()
		defer mu.Unlock()
		if u.Total == 0 || time.Since(written) < time.Second {
			return
		}
		written = time.Now()
		text, _ := json.Marshal(u)                             // it has only a text and numbers
		_ = os.WriteFile(snapshot+progressSuffix, text, 0o600) // the upload does not depend on it
	}
	return record, func() { _ = os.Remove(snapshot + progressSuffix) }
}

// showOtherUpload shows what recordProgress has written, if anything.
func showOtherUpload(snapshot string, show progress.Func) {
	var u progress.Update
	if found, err := atomicfile.ReadJSON(snapshot+progressSuffix, &u); found && err == nil {
		show.Bytes(u.Step, u.Done, u.Total)
	}
}
