package hostruntime

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// Timeout is how long a runtime may take to answer Inspect.
const Timeout = 30 * time.Second

// Runtime takes the place of the embedded containerd among the components.
type Runtime struct {
	cfg  config.Config
	info atomic.Pointer[Info] // set when the node has begun to use the runtime
}

// New returns the Runtime of containerd.endpoint.
func New(cfg config.Config) *Runtime { return &Runtime{cfg: cfg} }

// Run waits for the runtime, records that the node uses it, and returns when ctx ends.
func (r *Runtime) Run(ctx context.Context) error {
	_ = poll.Retry(ctx, "waiting for container runtime", poll.Backoff{Min: time.Second}, r.use) // fails only when ctx ends
	<-ctx.Done()
	return nil
}

func (r *Runtime) use(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	info, err := Inspect(ctx, r.cfg)
	if err != nil {
		return err
	}
	p := r.cfg.Paths()
	if err := atomicfile.Write(record(p), []byte(p.ContainerdSocket), 0o644); err != nil {
		return err
	}
	r.info.Store(&info)
	return nil
}

// Ready returns nil while the runtime can run pods.
func (r *Runtime) Ready(ctx context.Context) error {
	info, err := Inspect(ctx, r.cfg)
	first := r.info.Load()
	switch {
	case err != nil:
		return err
	case first == nil:
		return errors.New("connecting to the container runtime")
	case info.CgroupDriver != first.CgroupDriver:
		return fmt.Errorf("the container runtime has changed its cgroup driver to %s: run kelp-killall.sh, then start kelp", info.CgroupDriver)
	}
	r.info.Store(&info)
	return nil
}

// Info describes the runtime. It is empty until that has been ready.
func (r *Runtime) Info() Info {
	if info := r.info.Load(); info != nil {
		return *info
	}
	return Info{}
}

// Message names the runtime.
func (r *Runtime) Message() string {
	info := r.Info()
	return fmt.Sprintf("%s %s of the host, at %s", info.Name, info.Version, r.cfg.Containerd.Socket())
}
