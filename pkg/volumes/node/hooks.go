package node

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/containerd/log"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	cri "k8s.io/cri-api/pkg/apis/runtime/v1"
	kubelet "k8s.io/kubelet/pkg/types"

	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/volumes/internal/hook"
)

const (
	// runtimeTimeout is how long a hook waits for containerd, beyond its own limit.
	runtimeTimeout = 30 * time.Second
	// maxOutput is how much of the end of a hook's errors is reported, in bytes.
	maxOutput = 300
)

// execThrough returns a function that runs hooks through the CRI socket of containerd.
func execThrough(socket string) func(context.Context, hook.Hook) error {
	return func(ctx context.Context, h hook.Hook) error {
		if h.Container == "" {
			return errors.New("its container has not started")
		}
		conn, err := grpc.NewClient("unix://"+socket, grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(64<<20)))
		if err != nil {
			return err
		}
		defer conn.Close()
		ctx, cancel := context.WithTimeout(ctx, h.Timeout+runtimeTimeout)
		defer cancel()
		runtime := cri.NewRuntimeServiceClient(conn)
		if err := poll.Until(ctx, runtimeTimeout, func(ctx context.Context) error { // kelp may have just started
			_, err := runtime.Version(ctx, &cri.VersionRequest{})
			return err
		}); err != nil {
			return fmt.Errorf("connect to containerd: %w", err)
		}
		if err := checkContainer(ctx, runtime, h); err != nil {
			return err
		}
		res, err := runtime.ExecSync(ctx, &cri.ExecSyncRequest{ContainerId: h.Container, Cmd: h.Command, Timeout: int64(h.Timeout / time.Second)})
		switch {
		case status.Code(err) == codes.DeadlineExceeded:
			return fmt.Errorf("timed out after %s", h.Timeout)
		case err != nil:
			return errors.New(status.Convert(err).Message())
		case res.ExitCode != 0:
			text := bytes.TrimSpace(res.Stderr)
			return fmt.Errorf("exit status %d: %q", res.ExitCode, text[max(len(text)-maxOutput, 0):])
		}
		return nil
	}
}

// checkContainer returns an error unless the container of a hook belongs to its pod. The ID comes from
// the pod's status, which users may be allowed to write. Only the kubelet sets the labels.
func checkContainer(ctx context.Context, runtime cri.RuntimeServiceClient, h hook.Hook) error {
	if h.Pod == "" {
		return nil
	}
	res, err := runtime.ContainerStatus(ctx, &cri.ContainerStatusRequest{ContainerId: h.Container})
	if err != nil {
		return fmt.Errorf("find its container: %s", status.Convert(err).Message())
	}
	found := res.GetStatus()
	if found.GetId() != h.Container || found.GetLabels()[kubelet.KubernetesPodUIDLabel] != h.Pod {
		return errors.New("the container in the pod's status does not belong to the pod")
	}
	return nil
}

// runHook returns whether a hook succeeded, and an error if the backup must fail.
func (m Machine) runHook(ctx context.Context, h hook.Hook) (bool, error) {
	err := m.Exec(ctx, h)
	switch {
	case err == nil:
		return true, nil
	case h.MayFail:
		log.G(ctx).WithError(err).WithField("name", h.Name).Warn("backup hook failed, continuing")
		return false, nil
	}
	return false, fmt.Errorf("%s: %w", h.Name, err)
}

// withHooks calls do between the hooks of pods, and reports whether there were any and all succeeded.
// A pod's post hook also runs if anything fails after the start of its pre hook.
func (m Machine) withHooks(ctx context.Context, pods []hook.Plan, do func() error) (hooked bool, err error) {
	if len(pods) == 0 {
		return false, do()
	}
	pod, ok := pods[0], true
	for _, h := range hook.All(pods[:1]) {
		h.Pod = pod.UID
	}
	if pod.Post != nil {
		file, recordErr := m.record(unfinished{Post: pod.Post})
		if recordErr != nil {
			return false, recordErr
		}
		defer func() {
			done, postErr := m.runHook(context.WithoutCancel(ctx), *pod.Post)
			hooked, err = hooked && done, errors.Join(err, postErr)
			if done || ctx.Err() == nil { // otherwise containerd may have stopped first
				_ = os.Remove(file) // at worst the hook runs again
			}
		}()
	}
	if pod.Pre != nil {
		if ok, err = m.runHook(ctx, *pod.Pre); err != nil {
			return false, err
		}
	}
	others, err := m.withHooks(ctx, pods[1:], do)
	anyRan := others || pod.Pre != nil || pod.Post != nil
	return ok && anyRan, err
}
