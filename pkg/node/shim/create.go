package shim

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"time"

	task "github.com/containerd/containerd/api/runtime/task/v3"
	"github.com/containerd/containerd/api/types/runc/options"
	"github.com/containerd/log"
	"google.golang.org/protobuf/proto"

	"github.com/kelp-project/kelp/pkg/node/shim/shimclient"
)

// attemptTimeout is how long a runtime that may hang can take to create a container, or to describe itself. The
// kubelet waits two minutes.
const attemptTimeout = 30 * time.Second

// Create creates a container. If its runtime has a fallback, runc creates the containers that this runtime
// cannot create. The containers of a pod can have different runtimes, because they join its namespaces by path.
func (s *service) Create(ctx context.Context, r *task.CreateTaskRequest) (*task.CreateTaskResponse, error) {
	opts := &options.Options{}
	if err := proto.Unmarshal(r.GetOptions().GetValue(), opts); err != nil {
		return nil, fmt.Errorf("decode options of the runtime: %w", err)
	}
	fallback, found := s.readFallback()
	if !found || filepath.Base(opts.BinaryName) != fallback.Runtime {
		return s.create(ctx, r, opts)
	}
	b, err := readBundle(r.Bundle)
	if err != nil {
		return nil, err
	}
	isUnsuitable := fallback.Chosen && needsRunc(b.spec)
	if fallback.Unusable || isUnsuitable {
		return s.createWith(ctx, r, opts, fallback.Runc)
	}
	attempt, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	response, attemptErr := s.create(attempt, r, opts)
	if attemptErr == nil || ctx.Err() != nil {
		return response, attemptErr
	}
	if err := removeWithoutRuntime(ctx, r.Bundle, opts); err != nil {
		return nil, fmt.Errorf("clean up after %s failed to create the container: %w", fallback.Runtime, err)
	}
	// If the mistake is in the pod, runc fails, too, and its error is the result.
	response, err = s.createWith(ctx, r, opts, fallback.Runc)
	if err == nil {
		log.G(ctx).WithError(attemptErr).WithField("name", r.ID).Warn("runtime failed to create container, created it with runc")
	}
	return response, err
}

func (s *service) readFallback() (fallback shimclient.Fallback, found bool) {
	state := filepath.Dir(filepath.Dir(s.bundles))
	text, err := os.ReadFile(shimclient.FallbackFile(state))
	if err != nil {
		return fallback, false
	}
	err = json.Unmarshal(text, &fallback)
	return fallback, err == nil
}

// hasUnusableRuntime reports whether kelp has found that the runtime of a container fails. That runtime may hang.
func (s *service) hasUnusableRuntime(c *container) bool {
	fallback, _ := s.readFallback()
	return fallback.Unusable && filepath.Base(c.options.BinaryName) == fallback.Runtime
}

// createWith creates a container with another program than the request names.
func (s *service) createWith(ctx context.Context, r *task.CreateTaskRequest, opts *options.Options, program string) (*task.CreateTaskResponse, error) {
	opts.BinaryName = program
	encoded, err := proto.Marshal(opts)
	if err != nil {
		return nil, fmt.Errorf("encode options of the runtime: %w", err)
	}
	r.Options.Value = encoded
	return s.create(ctx, r, opts)
}

func (s *service) create(ctx context.Context, r *task.CreateTaskRequest, opts *options.Options) (*task.CreateTaskResponse, error) {
	response, err := s.TTRPCTaskService.Create(ctx, r)
	if err == nil && response.Pid != 0 { // A container from a checkpoint has no process yet.
		s.containers.add(r.ID, r.Bundle, opts, int(response.Pid))
	}
	return response, err
}
