package disk

import (
	"context"
	"fmt"
	"sync"
	"time"
)

// Patience is the usual limit of a Request. A sleeping disk spins up in less.
const Patience = 30 * time.Second

// HangError reports that a disk has not responded in time.
type HangError struct {
	Dir   string
	Since time.Time // when the first call began that has not returned
}

// Error implements error.
func (e *HangError) Error() string { return fmt.Sprintf("the disk of %s does not respond", e.Dir) }

// Hint returns where to look for the cause, with a command that does not use the disk.
func (e *HangError) Hint() string {
	return "check the disk, or the server of a network mount: dmesg --level=err,warn | tail"
}

// Request identifies a kind of call to a disk. Equal requests share what is known about a hang.
type Request struct {
	Dir       string
	Operation string
	Limit     time.Duration
}

// hang is a request with a call that has exceeded its limit.
type hang struct{ since, tried time.Time }

// hangs belong to the process, as the threads do that wait in the kernel.
var hangs = struct {
	sync.Mutex
	of map[Request]hang
}{of: map[Request]hang{}}

// Ask returns the result of call, or a *HangError after the limit. Until a call of the request returns,
// further ones fail at once. The call can outlive Ask, so it must be harmless at any later time.
func Ask[T any](ctx context.Context, r Request, call func() (T, error)) (T, error) {
	var value, none T
	var err error
	began := time.Now()
	returned := make(chan struct{})
	try, known := r.admit(began)
	if try {
		go func() {
			awaitServer(ctx, r.Dir)
			value, err = call()
			hangs.Lock()
			defer hangs.Unlock()
			delete(hangs.of, r)
			close(returned)
		}()
	}
	if known != nil {
		return none, known
	}
	// The wait has steps, so that a pause of the whole process does not count against the disk.
	const steps = 10
	for range steps {
		select {
		case <-returned:
			return value, err
		case <-ctx.Done():
			return none, fmt.Errorf("%s %s: %w", r.Operation, r.Dir, ctx.Err())
		case <-time.After(r.Limit / steps):
		}
	}
	hangs.Lock()
	defer hangs.Unlock()
	select {
	case <-returned:
		return value, err
	default:
		hangs.of[r] = hang{since: began, tried: began}
		return none, &HangError{Dir: r.Dir, Since: began}
	}
}

// admit reports whether to make a call, and returns the error of a hang that is known. A call to a mount
// that was replaced may never return, so others follow. Each can take a thread, so their pauses grow.
func (r Request) admit(now time.Time) (try bool, known error) {
	hangs.Lock()
	defer hangs.Unlock()
	h, hanging := hangs.of[r]
	if !hanging {
		return true, nil
	}
	try = now.Sub(h.tried) >= max(time.Minute, now.Sub(h.since)/8)
	if try {
		hangs.of[r] = hang{since: h.since, tried: now}
	}
	return try, &HangError{Dir: r.Dir, Since: h.since}
}

// hanging reports whether a call of the request has exceeded its limit, and none has returned since.
func (r Request) hanging() bool {
	hangs.Lock()
	defer hangs.Unlock()
	_, found := hangs.of[r]
	return found
}

// Responds returns a *HangError if the file system of a directory hangs, or the error of ctx. The
// directory need not exist. It asks only for the free space, which the kernel knows of a sleeping disk.
func Responds(ctx context.Context, dir string) error {
	_, err := Ask(ctx, Request{Dir: dir, Operation: "reach", Limit: Patience}, func() (Space, error) {
		space, _ := Measure(dir) // an error is a response, too
		return space, nil
	})
	return err
}
