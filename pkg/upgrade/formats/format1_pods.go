package formats

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"

	"github.com/containerd/log"
	"github.com/vishvananda/netlink"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// bridge1 connects the pods of a node in format 1.
const bridge1 = "cni0"

// removeBridge1 makes the kubelet restart the pods on the bridge. They cannot reach pods with
// point-to-point interfaces, and network policies do not apply to them.
func removeBridge1(ctx context.Context, p config.Paths) error {
	conflist := filepath.Join(p.CNIConf, "10-kelp.conflist")
	text, err := os.ReadFile(conflist)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("read CNI configuration: %w", err)
	}
	if !bytes.Contains(text, []byte(`"bridge": "`+bridge1+`"`)) {
		return nil
	}
	// The CNI plugin host-local has a file for each address, with the ID of the sandbox.
	reserved, _ := filepath.Glob(filepath.Join(p.RunDir, "cni", "kelp", "*")) // the pattern is valid
	stopped := 0
	for _, file := range reserved {
		if text, err := os.ReadFile(file); err == nil && stopSandbox(p, strings.TrimSpace(strings.Split(string(text), "\n")[0])) {
			stopped++
		}
	}
	if stopped > 0 {
		log.G(ctx).WithField("count", stopped).Info("restarting pods to move them from the bridge to their own interfaces")
	}
	if link, err := netlink.LinkByName(bridge1); err == nil {
		if err := netlink.LinkDel(link); err != nil {
			return fmt.Errorf("delete interface %s: %w", bridge1, err)
		}
	}
	return atomicfile.Remove(conflist)
}

// stopSandbox ends the pause process of a pod, and reports whether it ran. The kubelet then stops
// the containers with their grace period, and creates the pod again.
func stopSandbox(p config.Paths, id string) bool {
	text, err := os.ReadFile(filepath.Join(p.ContainerdState, "io.containerd.runtime.v2.task", "k8s.io", id, "init.pid"))
	pid, parseErr := strconv.Atoi(strings.TrimSpace(string(text)))
	if err != nil || parseErr != nil {
		return false
	}
	// Another process can have the ID by now.
	cgroups, err := os.ReadFile(fmt.Sprintf("/proc/%d/cgroup", pid))
	return err == nil && bytes.Contains(cgroups, []byte(id)) && syscall.Kill(pid, syscall.SIGTERM) == nil
}
