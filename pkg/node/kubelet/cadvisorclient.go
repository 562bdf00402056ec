package kubelet

import (
	"context"
	"sync"
	"time"
	_ "unsafe" // for go:linkname

	containerdhandler "github.com/google/cadvisor/lib/container/containerd"
	"github.com/google/cadvisor/lib/container/containerd/containers"

	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// Upstream (cAdvisor 0.60) connects to containerd once, and asks once for each container, each with a
// limit of 2 s. After a timeout, the metrics of containers have no names until the process restarts.
// It exports no way to try again. Remove this file when it retries. TestCAdvisorWaitsForSlowContainerd
// fails if these variables are renamed.

//go:linkname cadvisorOnce github.com/google/cadvisor/lib/container/containerd.once
var cadvisorOnce sync.Once

//go:linkname cadvisorClient github.com/google/cadvisor/lib/container/containerd.ctrdClient
var cadvisorClient containerdhandler.ContainerdClient

//go:linkname errCAdvisorClient github.com/google/cadvisor/lib/container/containerd.ctrdClientErr
var errCAdvisorClient error

// lookupTimeout replaces cAdvisor's limit for the lookup of a container.
const lookupTimeout = time.Minute

// connectCAdvisor returns when cAdvisor has its connection to the runtime, or ctx ends. Call it before
// cAdvisor starts.
func connectCAdvisor(ctx context.Context, socket string) error {
	if cadvisorClient != nil { // from a failed run of the kubelet
		return nil
	}
	*containerdhandler.ArgContainerdEndpoint = socket
	return poll.Retry(ctx, "failed to connect cAdvisor to container runtime", poll.Backoff{Min: time.Second}, func(context.Context) error {
		cadvisorOnce, errCAdvisorClient = sync.Once{}, nil
		client, err := containerdhandler.Client(socket, *containerdhandler.ArgContainerdNamespace)
		if err == nil {
			cadvisorClient = patientClient{client}
		}
		return err
	})
}

type patientClient struct {
	containerdhandler.ContainerdClient
}

// LoadContainer ignores the deadline of ctx.
func (c patientClient) LoadContainer(ctx context.Context, id string) (*containers.Container, error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), lookupTimeout)
	defer cancel()
	return c.ContainerdClient.LoadContainer(ctx, id)
}
