package kubelet

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/containerd/log"
	"golang.org/x/sys/unix"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	cri "k8s.io/cri-api/pkg/apis/runtime/v1"

	"github.com/kelp-project/kelp/pkg/internal/poll"
)

const (
	// upstreamsInterval is the time between two checks of CoreDNS. One check is not enough: a pod can
	// be starting with the former servers.
	upstreamsInterval = 5 * time.Second
	// maxNameservers is how many servers the kubelet gives a pod.
	maxNameservers = 3
)

// upstreams keeps the DNS servers of the CoreDNS pods on this node equal to those of the host. A pod
// gets them only when it is created. Replacing the pod would interrupt the names of the cluster, too.
type upstreams struct {
	mu      sync.Mutex
	current string
	former  map[string]bool // a pod with other servers than these has them from its user
}

// listOf returns the servers that a pod gets of these, as one string.
func listOf(servers []string) string {
	var unique []string
	for _, s := range servers {
		if len(unique) < maxNameservers && !slices.Contains(unique, s) {
			unique = append(unique, s)
		}
	}
	return strings.Join(unique, " ")
}

// change records that new pods get other servers now.
func (u *upstreams) change(before, now []string) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.former == nil {
		u.former = map[string]bool{}
	}
	u.current = listOf(now)
	u.former[listOf(before)] = true
	delete(u.former, u.current)
	delete(u.former, "")
}

func (u *upstreams) changed() bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return len(u.former) > 0
}

// updated returns the resolv.conf of a pod with the current servers, or nil if it needs no change.
func (u *upstreams) updated(text []byte) []byte {
	u.mu.Lock()
	defer u.mu.Unlock()
	if !u.former[listOf(nameservers(text))] {
		return nil
	}
	return withNameservers(text, strings.Fields(u.current))
}

// follow updates CoreDNS until ctx ends.
func (u *upstreams) follow(ctx context.Context, socket string) {
	conn, err := grpc.NewClient("unix://"+socket, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		log.G(ctx).WithError(err).Error("failed to connect to containerd; CoreDNS keeps its DNS servers")
		return
	}
	defer conn.Close()
	loop := poll.Loop{Every: upstreamsInterval, Warning: "failed to update DNS servers of CoreDNS; retrying"}
	_ = loop.Run(ctx, func(ctx context.Context) error { // no error is permanent
		if !u.changed() {
			return nil
		}
		return u.updateAll(ctx, cri.NewRuntimeServiceClient(conn))
	})
}

func (u *upstreams) updateAll(ctx context.Context, runtime cri.RuntimeServiceClient) error {
	running, err := runningCoreDNS(ctx, runtime)
	if err != nil {
		return err
	}
	for _, c := range running {
		err = errors.Join(err, u.update(ctx, runtime, c.GetId()))
	}
	return err
}

// containerInfo is a part of what containerd reports in the verbose status of a container.
type containerInfo struct {
	PID         int `json:"pid"`
	RuntimeSpec struct {
		Mounts []struct{ Destination, Source string } `json:"mounts"`
	} `json:"runtimeSpec"`
}

// update rewrites the resolv.conf of a container, and makes CoreDNS reload it.
func (u *upstreams) update(ctx context.Context, runtime cri.RuntimeServiceClient, id string) error {
	status, err := runtime.ContainerStatus(ctx, &cri.ContainerStatusRequest{ContainerId: id, Verbose: true})
	if err != nil {
		return fmt.Errorf("get status of container %s: %w", id, err)
	}
	var info containerInfo
	if err := json.Unmarshal([]byte(status.GetInfo()["info"]), &info); err != nil {
		return fmt.Errorf("parse status of container %s: %w", id, err)
	}
	for _, m := range info.RuntimeSpec.Mounts {
		// Only containerd's own file is changed, never a volume of the pod.
		if m.Destination != hostResolvConf || !strings.Contains(m.Source, "/io.containerd.grpc.v1.cri/sandboxes/") || info.PID <= 0 {
			continue
		}
		text, err := os.ReadFile(m.Source)
		if err != nil {
			return fmt.Errorf("read DNS servers of container %s: %w", id, err)
		}
		if text = u.updated(text); text == nil {
			return nil
		}
		if err := overwrite(m.Source, text); err != nil {
			return fmt.Errorf("update DNS servers of container %s: %w", id, err)
		}
		if err := unix.Kill(info.PID, unix.SIGUSR1); err != nil {
			return fmt.Errorf("reload CoreDNS in container %s: %w", id, err)
		}
		log.G(ctx).WithField("servers", listOf(nameservers(text))).Info("updated DNS servers of CoreDNS")
	}
	return nil
}

// overwrite changes a file in place, so that its mounts show the change. It keeps the block that the
// file has, and so works on a full disk.
func overwrite(path string, text []byte) error {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	if _, err = f.Write(text); err == nil {
		err = f.Truncate(int64(len(text)))
	}
	return errors.Join(err, f.Close())
}
