package job

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/printable"
	"github.com/kelp-project/kelp/pkg/volumes/repository"
)

// maxReason limits an error of a machine, in bytes, because it is stored. The messages of one run
// of restic fit.
const maxReason = 1000

// ErrUnreachable reports a machine that does not respond to requests for jobs.
var ErrUnreachable = errors.New("does not respond")

// failure is an error that another attempt would not correct.
type failure struct{ error }

// Unwrap returns the cause.
func (f failure) Unwrap() error { return f.error }

// Failf returns a failure.
func Failf(format string, args ...any) error { return failure{fmt.Errorf(format, args...)} }

// IsFailure reports whether another attempt would not correct an error.
func IsFailure(err error) bool {
	return errors.As(err, new(failure)) || errors.Is(err, repository.ErrDeleted)
}

// Reason returns a machine's text as one short line.
func Reason(text string) string { return printable.Line(printable.Shorten(text, maxReason)) }

// Caller runs jobs on machines.
type Caller struct {
	// Send sends a request for a job to a machine, and returns the response.
	Send func(ctx context.Context, method, path string) (string, error)
	// SendData is Send with a body.
	SendData func(ctx context.Context, method, path string, body []byte) (string, error)
	// Patience is how long a machine may be unreachable, and Pause the time between attempts.
	Patience, Pause time.Duration
}

// Run runs a job on a machine and returns its report. An error of the job itself is a failure.
// Progress may be nil.
func (c Caller) Run(ctx context.Context, machine string, j Job, progress func(Report)) (r Report, err error) {
	text, err := json.Marshal(j)
	if err != nil {
		return r, err
	}
	path := ServerPath + url.PathEscape(machine) + "/" + NewID()
	defer func() {
		if ctx.Err() != nil {
			last, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
			defer cancel()
			_, _ = c.Send(last, http.MethodDelete, path) // otherwise the machine ends the job after abandonAfter
		}
	}()
	method, query := http.MethodPut, "?"+url.Values{Query: {string(text)}}.Encode()
	for answered := time.Now(); !r.Done; {
		body, err := c.Send(ctx, method, path+query)
		if err == nil {
			r = Report{}
			err = json.Unmarshal([]byte(body), &r)
		}
		switch {
		case ctx.Err() != nil:
			return Report{}, context.Cause(ctx)
		case err != nil && time.Since(answered) >= c.Patience:
			return Report{}, fmt.Errorf("node %s %w: %s", machine, ErrUnreachable, Reason(err.Error()))
		case err != nil:
			poll.Pause(ctx, c.Pause)
			continue
		case r.Lost:
			return Report{}, fmt.Errorf("the %s job on node %s was interrupted", j.Kind, machine)
		case progress != nil && !r.Done:
			progress(r)
		}
		method, query, answered = http.MethodGet, "", time.Now()
	}
	if r.Error != "" {
		return r, failure{errors.New(Reason(r.Error))}
	}
	return r, nil
}

// ErrGone follows the name of a machine that was removed.
var ErrGone = errors.New("has left the cluster")

// NewID returns a random ID that fits into names and URLs.
func NewID() string { return strings.ToLower(rand.Text()[:16]) }
