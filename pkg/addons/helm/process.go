package helm

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"time"

	"github.com/kelp-project/kelp/pkg/addons/helm/release"
	"github.com/kelp-project/kelp/pkg/internal/child"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// limitError is returned for an operation that exceeded a limit. Another attempt would, too.
type limitError struct{ reason string }

// Error returns which limit was exceeded.
func (e *limitError) Error() string { return e.reason }

// operate runs an operation in a process of its own. The process ends with ctx, and with this one.
func operate(ctx context.Context, command func(context.Context) (*exec.Cmd, error), r release.Request) (release.Response, error) {
	request, err := r.Encode()
	if err != nil {
		return release.Response{}, err
	}
	limit := longest(r.Timeout)
	inner, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	cmd, err := command(inner)
	if err != nil {
		return release.Response{}, err
	}
	out, err := child.Run(cmd, release.Limits, request)
	switch {
	case ctx.Err() != nil:
		return release.Response{}, ctx.Err()
	case inner.Err() != nil:
		return release.Response{}, &limitError{fmt.Sprintf("took longer than %s", limit)}
	case errors.Is(err, child.ErrCPU):
		return release.Response{}, &limitError{fmt.Sprintf("the chart needs more than %s of CPU time: check its templates for endless loops", release.Limits.CPU)}
	case errors.Is(err, child.ErrMemory):
		return release.Response{}, &limitError{fmt.Sprintf("the chart or its repository needs more memory than the machine has, or than %s", printable.Size(release.Limits.Memory))}
	case err != nil:
		return release.Response{}, fmt.Errorf("run Helm: %w", err)
	}
	var response release.Response
	if err := json.Unmarshal(out, &response); err != nil {
		return response, fmt.Errorf("read result of Helm: %w", err)
	}
	if response.Error != "" {
		return response, errors.New(response.Error)
	}
	return response, nil
}

// longest returns how long an operation may take. Helm's timeout is for each hook.
func longest(timeout time.Duration) time.Duration { return 10*time.Minute + 4*timeout }
