package paths

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"time"

	machine "github.com/kelp-project/kelp/pkg/internal/peer"
	"github.com/kelp-project/kelp/pkg/process/localapi"
)

// Route is the route of the local socket that tries the paths.
const Route = "/paths"

// askTimeout allows for a trial that has just begun, and the next one.
const askTimeout = 30 * time.Second

// Ask makes the kelp on this machine try its paths now. The report is empty if it tries none.
func Ask(ctx context.Context, socket string) (r Report, err error) {
	err = localapi.Call(ctx, socket, http.MethodPost, Route, askTimeout, nil, &r)
	if errors.Is(err, machine.ErrUnsupported) {
		return Report{}, nil
	}
	return r, err
}

// ServeHTTP responds with a Report of a trial that began after the request.
func (c *Checker) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(c.next(r.Context()))
}

func (c *Checker) next(ctx context.Context) Report {
	request := c.requests.Add(1)
	c.wake.Send()
	for c.running.Load() && ctx.Err() == nil {
		last, _, changed := c.last.Peek()
		if last.requests >= request {
			return last.Report
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
	return waiting("it has not started")
}

// Message returns the text for the status of the component.
func (c *Checker) Message() string {
	if last, _, _ := c.last.Peek(); last.Working() != "" {
		return "pods reach " + last.Working()
	}
	return ""
}
