package shimclient

import (
	"context"
	"errors"
	"net"
	"syscall"
	"time"

	task "github.com/containerd/containerd/api/runtime/task/v3"
	"github.com/containerd/ttrpc"
)

// SizeVariable is the environment variable with the most pods that share a shim.
const SizeVariable = "PODS_PER_SHIM"

// Hangs reports whether a shim exists and does not respond within the limit. An error is a response:
// a shim with another API sends one.
func Hangs(ctx context.Context, socket string, limit time.Duration) bool {
	conn, err := net.Dial("unix", socket)
	if err != nil {
		return errors.Is(err, syscall.EAGAIN) // its queue of connections is full
	}
	client := ttrpc.NewClient(conn)
	defer client.Close()
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	_, err = task.NewTTRPCTaskClient(client).Connect(ctx, &task.ConnectRequest{})
	return errors.Is(err, context.DeadlineExceeded)
}
