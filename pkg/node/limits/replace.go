package limits

import (
	"context"
	"fmt"
	"maps"
	"os"
	"strconv"
	"time"

	"github.com/containerd/log"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	corev1 "k8s.io/api/core/v1"
	cri "k8s.io/cri-api/pkg/apis/runtime/v1"

	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// stopInterval is the least time between two stops of a container. If its successor loses its cgroup, too,
// more restarts would do more harm than the missing limits.
const stopInterval = 24 * time.Hour

// stops remembers when containers were stopped. The zero value is ready for use.
type stops struct{ byName map[string]time.Time }

// allow reports whether a container may be stopped now, and records that stop.
func (s *stops) allow(c container, now time.Time) bool {
	maps.DeleteFunc(s.byName, func(_ string, at time.Time) bool { return now.Sub(at) >= stopInterval })
	if _, recent := s.byName[c.String()]; recent {
		return false
	}
	if s.byName == nil {
		s.byName = map[string]time.Time{}
	}
	s.byName[c.String()] = now
	return true
}

// replace stops a container, so that the kubelet starts another one with new cgroups.
func (k *Keeper) replace(ctx context.Context, o outcome) {
	ctx = log.WithLogger(ctx, log.G(ctx).WithField("name", o.String()))
	log.G(ctx).WithError(o.err).Warn("failed to restore limits of container, stopping it")
	k.notify(Notice{Pod: o.pod, Reason: "LimitsLost", Message: fmt.Sprintf("Stopping container %s, which runs without its limits: %v", o.name, o.err)})

	// Without a PID namespace of its own, the other processes outlive the first one, and runc looks for them
	// in the cgroup. A handle never refers to a later process with the same ID.
	var handles []*os.Process
	for _, p := range o.processes {
		if handle, err := os.FindProcess(p.pid); err == nil {
			handles = append(handles, handle)
		}
	}
	err := poll.Retry(ctx, "failed to stop container", poll.Backoff{}, func(ctx context.Context) error { return stop(ctx, k.Socket, o.id) })
	for _, handle := range handles {
		if err == nil {
			_ = handle.Kill() // It fails if the process has ended.
		}
		_ = handle.Release()
	}
}

// stop waits for containerd, and stops a container with its stop signal and the grace period of its pod.
func stop(ctx context.Context, socket, id string) error {
	conn, err := grpc.NewClient("unix://"+socket, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		return fmt.Errorf("connect to containerd: %w", err)
	}
	defer conn.Close()
	runtime := cri.NewRuntimeServiceClient(conn)
	current, err := runtime.ContainerStatus(ctx, &cri.ContainerStatusRequest{ContainerId: id}, grpc.WaitForReady(true))
	if status.Code(err) == codes.NotFound {
		return nil
	}
	if err != nil {
		return err
	}
	seconds, err := strconv.ParseInt(current.GetStatus().GetAnnotations()["io.kubernetes.pod.terminationGracePeriod"], 10, 64)
	if err != nil {
		seconds = corev1.DefaultTerminationGracePeriodSeconds
	}
	_, err = runtime.StopContainer(ctx, &cri.StopContainerRequest{ContainerId: id, Timeout: seconds})
	return err
}
