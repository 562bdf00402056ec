package volumes

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// maxReason limits an error of a machine, in bytes, because it is stored. The messages of one run
// of restic fit.
const maxReason = 1000

// errUnreachable reports a machine that does not respond to requests for jobs.
var errUnreachable = errors.New("does not respond")

// failure is an error that another attempt would not correct.
type failure struct{ error }

// Unwrap returns the cause.
func (f failure) Unwrap() error { return f.error }

func failf(format string, args ...any) error { return failure{fmt.Errorf(format, args...)} }

func isFailure(err error) bool {
	return errors.As(err, new(failure)) || errors.Is(err, errDeleted)
}

// reason returns a machine's text as one short line.
func reason(text string) string { return printable.Line(printable.Shorten(text, maxReason)) }

// caller runs jobs on machines.
type caller struct {
	// Send sends a request for a job to a machine, and returns the response.
	Send func(ctx context.Context, method, path string) (string, error)
	// Patience is how long a machine may be unreachable, and Pause the time between attempts.
	Patience, Pause time.Duration
}

// Run runs a job on a machine and returns its report. An error of the job itself is a failure.
// Progress may be nil.
func (c caller) Run(ctx context.Context, machine string, j job, progress func(report)) (r report, err error) {
	text, err := json.Marshal(j)
	if err != nil {
		return r, err
	}
	path := ServerPath + url.PathEscape(machine) + "/" + newID()
	defer func() {
		if ctx.Err() != nil {
			last, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
			defer cancel()
			_, _ = c.Send(last, http.MethodDelete, path) // otherwise the machine ends the job after abandonAfter
		}
	}()
	method, query := http.MethodPut, "?"+url.Values{jobQuery: {string(text)}}.Encode()
	for answered := time.Now(); !r.Done; {
		body, err := c.Send(ctx, method, path+query)
		if err == nil {
			r = report{}
			err = json.Unmarshal([]byte(body), &r)
		}
		switch {
		case ctx.Err() != nil:
			return report{}, context.Cause(ctx)
		case err != nil && time.Since(answered) >= c.Patience:
			return report{}, fmt.Errorf("node %s %w: %s", machine, errUnreachable, reason(err.Error()))
		case err != nil:
			poll.Pause(ctx, c.Pause)
			continue
		case r.Lost:
			return report{}, fmt.Errorf("the %s job on node %s was interrupted", j.Kind, machine)
		case progress != nil && !r.Done:
			progress(r)
		}
		method, query, answered = http.MethodGet, "", time.Now()
	}
	if r.Error != "" {
		return r, failure{errors.New(reason(r.Error))}
	}
	return r, nil
}

// copiedSoFar describes the progress of a job as the end of a sentence.
func copiedSoFar(r report) string {
	if r.Total <= 0 {
		return ""
	}
	return fmt.Sprintf(": %s of %s", printable.Quantity(r.Bytes), printable.Quantity(r.Total))
}
