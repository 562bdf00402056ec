package shutdown

import (
	"context"
	"fmt"

	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	cri "k8s.io/cri-api/pkg/apis/runtime/v1"
	kubelettypes "k8s.io/kubelet/pkg/types"

	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// lingers reports whether a container is the gateway or CoreDNS. After SIGTERM, they keep serving for
// some seconds, until their replicas on other nodes get the requests. They have no data.
func lingers(namespace, container string) bool {
	name := namespace + "/" + container
	return name == "kelp-gateway/gateway" || name == "kube-system/coredns"
}

// killLingering kills those containers as soon as no others run, which could need them.
func killLingering(ctx context.Context, socket string) error {
	return untilContainers(ctx, socket, func(runtime cri.RuntimeServiceClient, running []*cri.Container) error {
		for _, c := range running {
			if !lingers(kubelettypes.GetPodNamespace(c.Labels), kubelettypes.GetContainerName(c.Labels)) {
				return fmt.Errorf("container %s still runs", c.Id)
			}
		}
		var group errgroup.Group
		for _, c := range running {
			group.Go(func() error {
				_, err := runtime.StopContainer(ctx, &cri.StopContainerRequest{ContainerId: c.Id})
				return err
			})
		}
		return group.Wait()
	})
}

// untilContainers calls try with the running containers until it succeeds.
func untilContainers(ctx context.Context, socket string, try func(cri.RuntimeServiceClient, []*cri.Container) error) error {
	conn, err := grpc.NewClient("unix://"+socket, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		return fmt.Errorf("connect to containerd: %w", err)
	}
	defer conn.Close()
	runtime := cri.NewRuntimeServiceClient(conn)
	running := &cri.ContainerFilter{State: &cri.ContainerStateValue{State: cri.ContainerState_CONTAINER_RUNNING}}
	return poll.Forever(ctx, func(ctx context.Context) error {
		list, err := runtime.ListContainers(ctx, &cri.ListContainersRequest{Filter: running})
		if err != nil {
			return err
		}
		return try(runtime, list.Containers)
	})
}
