package limits

import (
	"context"
	"fmt"
	"maps"
	"strconv"
	"sync"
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

// signalDelay is how long containerd may take to send the stop signal.
const signalDelay = 10 * time.Second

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

	l := holdLeftovers(o.running)
	defer l.release()
	// It fails only when ctx is done.
	_ = poll.Retry(ctx, "failed to stop container", poll.Backoff{}, func(ctx context.Context) error { return stop(ctx, k.Socket, l) })
}

// stop waits for containerd, and stops a container with its stop signal and the grace period of its pod.
func stop(ctx context.Context, socket string, l leftovers) error {
	conn, err := grpc.NewClient("unix://"+socket, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		return fmt.Errorf("connect to containerd: %w", err)
	}
	defer conn.Close()
	runtime := cri.NewRuntimeServiceClient(conn)
	current, err := runtime.ContainerStatus(ctx, &cri.ContainerStatusRequest{ContainerId: l.id}, grpc.WaitForReady(true))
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
	var killing sync.WaitGroup
	defer killing.Wait()
	killing.Go(func() { l.killAfterFirst(ctx, time.Duration(seconds)*time.Second+signalDelay) })
	_, err = runtime.StopContainer(ctx, &cri.StopContainerRequest{ContainerId: l.id, Timeout: seconds})
	return err
}
