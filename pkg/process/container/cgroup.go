package container

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

const (
	rootCgroup = "/sys/fs/cgroup"
	initCgroup = rootCgroup + "/init"
)

// LeaveRootCgroup moves the processes of a container into a child cgroup, because with cgroup v2 only
// a cgroup without processes can pass controllers on to pods. It does nothing on a host, with cgroup
// v1, or if an init system has given kelp a cgroup.
func LeaveRootCgroup(ctx context.Context) error {
	own, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		return fmt.Errorf("read cgroup of kelp: %w", err)
	}
	inRoot := slices.Contains(strings.Fields(string(own)), "0::/")
	inContainer := atomicfile.Exists(rootCgroup + "/cgroup.type") // the root of a host has no type
	if !inRoot || !inContainer {
		return nil
	}
	if err := os.MkdirAll(initCgroup, 0o755); err != nil {
		return fmt.Errorf("create cgroup: %w", err)
	}
	// Until the controllers are enabled, "podman exec" can add a process.
	return poll.Until(ctx, 30*time.Second, func(context.Context) error {
		if err := moveProcesses(); err != nil {
			return err
		}
		return enableControllers()
	})
}

func moveProcesses() error {
	list, err := os.ReadFile(rootCgroup + "/cgroup.procs")
	if err != nil {
		return fmt.Errorf("list processes of the container: %w", err)
	}
	for pid := range strings.FieldsSeq(string(list)) {
		if err := os.WriteFile(initCgroup+"/cgroup.procs", []byte(pid), 0); err != nil && !errors.Is(err, syscall.ESRCH) {
			return fmt.Errorf("move process to %s: %w", initCgroup, err)
		}
	}
	return nil
}

// enableControllers enables all in one write, which fails as a whole if a process has entered.
func enableControllers() error {
	list, err := os.ReadFile(rootCgroup + "/cgroup.controllers")
	if err != nil {
		return fmt.Errorf("list cgroup controllers: %w", err)
	}
	all := "+" + strings.Join(strings.Fields(string(list)), " +")
	if err := os.WriteFile(rootCgroup+"/cgroup.subtree_control", []byte(all), 0); err != nil {
		return fmt.Errorf("enable cgroup controllers: %w", err)
	}
	return nil
}
