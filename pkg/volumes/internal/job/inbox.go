package job

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strconv"
	"sync"
	"time"
)

// Inboxes passes the chunks of uploads to the jobs of a machine. It is safe for concurrent use.
type Inboxes struct{ byOperation sync.Map }

// Receive calls read with the upload of an operation. That has no end, so its content must mark one.
func (all *Inboxes) Receive(ctx context.Context, operation string, read func(io.Reader) error) error {
	in := &inbox{ctx: ctx, chunks: make(chan []byte, 1)}
	all.byOperation.Store(operation, in)
	defer all.byOperation.CompareAndDelete(operation, in)
	return read(in)
}

// Serve takes a chunk, and responds with a Report of the bytes that have arrived so far.
func (all *Inboxes) Serve(w http.ResponseWriter, r *http.Request, operation string) {
	offset, invalid := strconv.ParseInt(r.URL.Query().Get("offset"), 10, 64)
	chunk := make([]byte, min(max(r.ContentLength, 0), chunkSize))
	if _, err := io.ReadFull(r.Body, chunk); err != nil || invalid != nil || int64(len(chunk)) != r.ContentLength {
		http.Error(w, "invalid or incomplete chunk", http.StatusBadRequest)
		return
	}
	report := Report{Lost: true}
	if in, found := all.byOperation.Load(operation); found {
		report = Report{Bytes: in.(*inbox).offer(offset, chunk)}
	}
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(report) // the client may have disconnected
}

type inbox struct {
	ctx    context.Context
	chunks chan []byte // an empty one shows that the sender is alive
	unread []byte

	mu       sync.Mutex
	received int64
}

// offer takes a chunk if it is the next one, and the job keeps up.
func (in *inbox) offer(offset int64, chunk []byte) (received int64) {
	in.mu.Lock()
	defer in.mu.Unlock()
	if offset != in.received {
		chunk = nil
	}
	select {
	case in.chunks <- chunk:
		in.received += int64(len(chunk))
	case <-time.After(time.Second):
	}
	return in.received
}

// Read implements io.Reader.
func (in *inbox) Read(p []byte) (int, error) {
	for len(in.unread) == 0 {
		select {
		case in.unread = <-in.chunks:
		case <-in.ctx.Done():
			return 0, in.ctx.Err()
		case <-time.After(maxSilence):
			return 0, errors.New("the command has stopped sending: repeat it")
		}
	}
	n := copy(p, in.unread)
	in.unread = in.unread[n:]
	return n, nil
}
