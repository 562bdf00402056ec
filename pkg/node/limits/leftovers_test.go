package limits

import (
	"context"
	"net"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"google.golang.org/grpc"
	cri "k8s.io/cri-api/pkg/apis/runtime/v1"
)

// waitingRuntime signals only the first process and waits for both, as containerd does without a cgroup.
type waitingRuntime struct {
	cri.UnimplementedRuntimeServiceServer
	first, second *exec.Cmd
	ended         chan string
}

func (*waitingRuntime) ContainerStatus(context.Context, *cri.ContainerStatusRequest) (*cri.ContainerStatusResponse, error) {
	return &cri.ContainerStatusResponse{}, nil
}

func (r *waitingRuntime) StopContainer(context.Context, *cri.StopContainerRequest) (*cri.StopContainerResponse, error) {
	err := r.first.Process.Signal(syscall.SIGTERM)
	_ = r.first.Wait()
	_ = r.second.Wait()
	r.ended <- r.first.ProcessState.String() + ", " + r.second.ProcessState.String()
	return &cri.StopContainerResponse{}, err
}

func TestStopEndsProcessesThatOutliveTheFirst(t *testing.T) {
	r := &running{container: container{admin: true}}
	start := func() *exec.Cmd {
		cmd := exec.CommandContext(t.Context(), "sleep", "1000")
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		r.processes = append(r.processes, process{pid: cmd.Process.Pid})
		return cmd
	}
	runtime := &waitingRuntime{first: start(), second: start(), ended: make(chan string, 1)}
	r.pid = runtime.first.Process.Pid
	k := Keeper{Socket: filepath.Join(t.TempDir(), "s")}
	listener, err := net.Listen("unix", k.Socket)
	if err != nil {
		t.Fatal(err)
	}
	server := grpc.NewServer()
	cri.RegisterRuntimeServiceServer(server, runtime)
	go func() { _ = server.Serve(listener) }()
	defer server.Stop()

	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	k.replace(ctx, outcome{running: r})
	if ctx.Err() != nil {
		t.Fatal("the stop does not end")
	}
	if got := <-runtime.ended; got != "signal: terminated, signal: killed" {
		t.Errorf("the processes ended with %s", got)
	}
}
