package node

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	corev1 "k8s.io/api/core/v1"
	cri "k8s.io/cri-api/pkg/apis/runtime/v1"
	kubelet "k8s.io/kubelet/pkg/types"

	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// The annotations in which the kubelet records how to stop a container.
const (
	graceAnnotation   = "io.kubernetes.pod.terminationGracePeriod"
	preStopAnnotation = "io.kubernetes.container.preStopHandler"
)

// StopPods stops the containers of the pods with some UIDs, within their grace periods. It needs no API.
// The kubelet starts them again as their restart policies say.
func (m Machine) StopPods(ctx context.Context, uids []string) error {
	isOfPods := func(c *cri.Container) bool { return slices.Contains(uids, c.Labels[kubelet.KubernetesPodUIDLabel]) }
	return m.stopContainers(ctx, isOfPods, stopContainer)
}

// stopFunc returns when a container has ended.
type stopFunc func(context.Context, cri.RuntimeServiceClient, *cri.Container) error

// stopContainers stops the chosen ones of the containers that run, all at once.
func (m Machine) stopContainers(ctx context.Context, isChosen func(*cri.Container) bool, stop stopFunc) error {
	conn, err := grpc.NewClient("unix://"+m.Paths.ContainerdSocket, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		return err
	}
	defer conn.Close()
	runtime := cri.NewRuntimeServiceClient(conn)
	running := &cri.ContainerFilter{State: &cri.ContainerStateValue{State: cri.ContainerState_CONTAINER_RUNNING}}
	var list *cri.ListContainersResponse
	err = poll.Until(ctx, runtimeTimeout, func(ctx context.Context) (err error) { // kelp may have just started
		list, err = runtime.ListContainers(ctx, &cri.ListContainersRequest{Filter: running})
		return err
	})
	if err != nil {
		return fmt.Errorf("list containers: %w; start kelp, so that it can stop the pods", err)
	}
	var stopping errgroup.Group
	for _, c := range list.Containers {
		if isChosen(c) {
			stopping.Go(func() error { return stop(ctx, runtime, c) })
		}
	}
	return stopping.Wait()
}

// stopContainer first runs the preStop hook, if that is a command.
func stopContainer(ctx context.Context, runtime cri.RuntimeServiceClient, c *cri.Container) error {
	grace, err := strconv.ParseInt(c.Annotations[graceAnnotation], 10, 32)
	if err != nil {
		grace = corev1.DefaultTerminationGracePeriodSeconds
	}
	ctx, cancel := context.WithTimeout(ctx, time.Duration(grace)*time.Second+4*runtimeTimeout)
	defer cancel()
	var preStop corev1.LifecycleHandler
	_ = json.Unmarshal([]byte(c.Annotations[preStopAnnotation]), &preStop) // most containers have none
	if preStop.Exec != nil && grace > 0 {
		began := time.Now()
		_, _ = runtime.ExecSync(ctx, &cri.ExecSyncRequest{ContainerId: c.Id, Cmd: preStop.Exec.Command, Timeout: grace}) // the kubelet goes on, too
		grace -= int64(time.Since(began).Seconds())
	}
	const leastGrace = 2 // as in the kubelet
	return stopWithin(ctx, runtime, c, max(grace, leastGrace))
}

// killContainer gives no grace period.
func killContainer(ctx context.Context, runtime cri.RuntimeServiceClient, c *cri.Container) error {
	ctx, cancel := context.WithTimeout(ctx, 4*runtimeTimeout)
	defer cancel()
	return stopWithin(ctx, runtime, c, 0)
}

func stopWithin(ctx context.Context, runtime cri.RuntimeServiceClient, c *cri.Container, seconds int64) error {
	if _, err := runtime.StopContainer(ctx, &cri.StopContainerRequest{ContainerId: c.Id, Timeout: seconds}); err != nil {
		return fmt.Errorf("stop pod %s/%s: %w", c.Labels[kubelet.KubernetesPodNamespaceLabel], c.Labels[kubelet.KubernetesPodNameLabel], err)
	}
	return nil
}
