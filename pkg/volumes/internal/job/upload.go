package job

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"sync"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/poll"
)

const (
	// DataSuffix follows the ID of an operation in the path for the chunks of its upload.
	DataSuffix = "/data"
	// chunkSize keeps each request short, because the API server ends those that take a minute.
	chunkSize = 1 << 20
	// maxSilence is how long one side of an upload waits for the other.
	maxSilence = time.Minute
)

// Upload sends what write produces to the job of an operation on a machine. It waits for the start of
// that job, so ctx must end with the operation.
func (c Caller) Upload(ctx context.Context, machine, operation string, write func(io.Writer) error) error {
	var heartbeat sync.WaitGroup
	defer heartbeat.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	u := &upload{Caller: c, ctx: ctx, path: ServerPath + url.PathEscape(machine) + "/" + operation + DataSuffix}
	heartbeat.Go(func() { // the source can pause for any time
		for ; ctx.Err() == nil; poll.Pause(ctx, maxSilence/10) {
			_, _ = u.put(0, nil) // the next chunk reports errors
		}
	})
	chunks := bufio.NewWriterSize(u, chunkSize)
	if err := write(chunks); err != nil {
		return err
	}
	return chunks.Flush()
}

type upload struct {
	Caller
	ctx  context.Context
	path string
	sent int64
}

// Write repeats each chunk until the machine has it.
func (u *upload) Write(data []byte) (n int, _ error) {
	for answered := time.Now(); n < len(data); {
		chunk := data[n:min(n+chunkSize, len(data))]
		r, err := u.put(u.sent, chunk)
		if err == nil {
			answered = time.Now()
		}
		switch {
		case u.ctx.Err() != nil:
			return n, u.ctx.Err()
		case time.Since(answered) > maxSilence:
			return n, fmt.Errorf("the node %w: %w", ErrUnreachable, err)
		case err != nil, r.Lost:
			poll.Pause(u.ctx, u.Pause/4)
		case r.Bytes < u.sent:
			return n, errors.New("kelp has restarted on the node or the leader: repeat the command")
		case r.Bytes > u.sent:
			u.sent += int64(len(chunk))
			n += len(chunk)
		}
	}
	return n, nil
}

func (u *upload) put(offset int64, chunk []byte) (r Report, err error) {
	text, err := u.SendData(u.ctx, http.MethodPut, fmt.Sprintf("%s?offset=%d", u.path, offset), chunk)
	if err == nil {
		err = json.Unmarshal([]byte(text), &r)
	}
	return r, err
}
