package kubelet

import (
	"context"
	"net"
	"path/filepath"
	"sync"
	"testing"
	"time"

	containersapi "github.com/containerd/containerd/api/services/containers/v1"
	containerdhandler "github.com/google/cadvisor/lib/container/containerd"
	"google.golang.org/grpc"
)

type anyContainer struct {
	containersapi.UnimplementedContainersServer
}

func (anyContainer) Get(_ context.Context, r *containersapi.GetContainerRequest) (*containersapi.GetContainerResponse, error) {
	return &containersapi.GetContainerResponse{Container: &containersapi.Container{ID: r.ID}}, nil
}

func TestCAdvisorWaitsForSlowContainerd(t *testing.T) {
	t.Parallel()
	t.Cleanup(func() { cadvisorClient, cadvisorOnce = nil, sync.Once{} })
	socket := filepath.Join(t.TempDir(), "s")
	listener, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := containerdhandler.Client(socket, "k8s.io"); err == nil {
		t.Fatal("cAdvisor no longer gives up on a containerd that does not answer: remove the workaround")
	}
	server := grpc.NewServer()
	defer server.Stop()
	containersapi.RegisterContainersServer(server, anyContainer{})
	go func() { _ = server.Serve(listener) }()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := connectCAdvisor(ctx, socket); err != nil {
		t.Fatal(err)
	}
	client, err := containerdhandler.Client(socket, "k8s.io")
	if err != nil {
		t.Fatal(err)
	}
	expired, cancel := context.WithTimeout(ctx, 0)
	defer cancel()
	if c, err := client.LoadContainer(expired, "web"); err != nil || c.ID != "web" {
		t.Errorf("a lookup after cAdvisor's limit returned %v, %v", c, err)
	}
}
