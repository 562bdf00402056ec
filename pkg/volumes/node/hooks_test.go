package node

import (
	"context"
	"net"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	cri "k8s.io/cri-api/pkg/apis/runtime/v1"

	"github.com/kelp-project/kelp/pkg/volumes/internal/hook"
)

const (
	veleroPre  = "pre.hook.backup.velero.io/command"
	veleroPost = "post.hook.backup.velero.io/command"
)

func TestFreezeOfPodReplacesFreezeOfDisk(t *testing.T) {
	t.Parallel()
	for _, freeze := range []string{
		`["/sbin/fsfreeze", "--freeze", "/var/log/nginx"]`,
		`["fsfreeze", "-f", "/data"]`,
		`["/bin/sh", "-c", "fsfreeze -f /data"]`,
		`["/usr/bin/env", "bash", "-ec", "sync && sudo -n /usr/sbin/fsfreeze -f \"$DATA\" || true"]`,
		`["sh", "-c", "set -e\nsync; fsfreeze -f /a\nexec fsfreeze -f /b"]`,
		`["busybox", "fsfreeze", "--freeze", "/data"]`,
		`["xfs_freeze", "-f", "/data"]`,
		`sh -c 'fsfreeze -f /data'`,
	} {
		thaw := strings.NewReplacer("--freeze", "--unfreeze", "-f", "-u").Replace(freeze)
		for pre, post := range map[string]string{
			veleroPre: veleroPost, "hook.backup.velero.io/command": veleroPost, "backup.kelp.io/pre-command": "backup.kelp.io/post-command",
		} {
			got, err := hook.PlanOf(runningPod("db", "agent", map[string]string{pre: freeze, post: thaw}))
			if want := (hook.Plan{Name: "db", UID: "db-uid", Freeze: hook.DefaultFreezeTimeout}); err != nil || !reflect.DeepEqual(got, want) {
				t.Errorf("%s: %s has the plan %+v, %v", pre, freeze, got, err)
			}
		}
	}
}

func TestHookThatFreezesDiskAndDoesMoreIsRefused(t *testing.T) {
	t.Parallel()
	const freeze, thaw = `["fsfreeze", "-f", "/data"]`, `["fsfreeze", "-u", "/data"]`
	for _, annotations := range []map[string]string{
		{veleroPre: `["sh", "-c", "mysql -e 'FLUSH TABLES' && fsfreeze -f /data"]`, veleroPost: thaw},
		{veleroPre: `["sh", "-c", "fsfreeze -f $(find-volume)"]`, "pre.hook.backup.velero.io/on-error": "Continue"},
		{veleroPre: freeze, veleroPost: `["sh", "-c", "fsfreeze -u /data; unlock"]`},
		{veleroPre: "/scripts/prepare.sh", veleroPost: thaw},
		{veleroPre: "/scripts/fsfreeze.sh"},
	} {
		_, err := hook.PlanOf(runningPod("db", "agent", annotations))
		expectError(t, err, "would stop the whole disk")
	}
}

// twoPods is a runtime with the containers own-id of the pod db and foreign-id of another one. Like
// containerd, it accepts the beginning of an ID.
type twoPods struct {
	cri.UnimplementedRuntimeServiceServer
	ran chan string
}

func (twoPods) Version(context.Context, *cri.VersionRequest) (*cri.VersionResponse, error) {
	return &cri.VersionResponse{}, nil
}

func (twoPods) ContainerStatus(_ context.Context, r *cri.ContainerStatusRequest) (*cri.ContainerStatusResponse, error) {
	for id, pod := range map[string]string{"own-id": "db-uid", "foreign-id": "other-uid"} {
		if strings.HasPrefix(id, r.ContainerId) {
			return &cri.ContainerStatusResponse{Status: &cri.ContainerStatus{Id: id, Labels: map[string]string{"io.kubernetes.pod.uid": pod}}}, nil
		}
	}
	return nil, status.Error(codes.NotFound, "not found")
}

func (p twoPods) ExecSync(_ context.Context, r *cri.ExecSyncRequest) (*cri.ExecSyncResponse, error) {
	p.ran <- r.ContainerId
	return &cri.ExecSyncResponse{}, nil
}

func TestHookRunsOnlyInContainerOfItsPod(t *testing.T) {
	t.Parallel()
	socket := filepath.Join(t.TempDir(), "cri")
	listener, err := net.Listen("unix", socket)
	must(t, err)
	runtime, server := twoPods{ran: make(chan string, 10)}, grpc.NewServer()
	cri.RegisterRuntimeServiceServer(server, runtime)
	go func() { _ = server.Serve(listener) }()
	t.Cleanup(server.Stop)
	m, _ := withCgroup(t)
	m.Exec = execThrough(socket)

	for id, wantRuns := range map[string]int{"own-id": 2, "foreign-id": 0, "f": 0, "unknown": 0} {
		pod := runningPod("db", "agent", map[string]string{veleroPre: "lock", veleroPost: "unlock"})
		pod.Status.ContainerStatuses[1].ContainerID = "containerd://" + id
		plan, err := hook.PlanOf(pod)
		must(t, err)
		_, err = m.withHooks(t.Context(), []hook.Plan{plan}, func() error { return nil })
		if runs := len(runtime.ran); runs != wantRuns || (err == nil) != (wantRuns > 0) {
			t.Errorf("with the ID %s in the status, %d hooks ran: %v", id, runs, err)
		}
		for len(runtime.ran) > 0 {
			<-runtime.ran
		}
	}
}
