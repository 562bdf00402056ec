package kubelet

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path"
	"slices"
	"strconv"
	"time"

	"github.com/containerd/log"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/types"
	cri "k8s.io/cri-api/pkg/apis/runtime/v1"
	"k8s.io/kubernetes/cmd/kubelet/app/options"
	"k8s.io/kubernetes/pkg/kubelet/cm"
	kubelettypes "k8s.io/kubernetes/pkg/kubelet/types"

	"github.com/kelp-project/kelp/pkg/apis/names"
	"github.com/kelp-project/kelp/pkg/internal/child"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/node/pids"
)

// guardTimeout limits each action of the guard of processes.
const guardTimeout = 10 * time.Second

// watchProcesses runs the guard of processes until ctx ends. The limit is the value of pids.Guard.Default.
func (k *Kubelet) watchProcesses(ctx context.Context, server *options.KubeletServer, limit int64) {
	conn, err := grpc.NewClient("unix://"+k.cfg.Paths().ContainerdSocket, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		log.G(ctx).WithError(err).Error("failed to connect to containerd; processes of pods are not watched")
		return
	}
	defer conn.Close()
	node := processNode{kubelet: k, runtime: cri.NewRuntimeServiceClient(conn), systemd: server.CgroupDriver == "systemd"}
	pids.Guard{Node: node, Root: os.DirFS("/"), Cgroup: podsCgroup(server), Default: limit}.Run(ctx)
}

// podsCgroup returns the cgroup that the kubelet creates for all pods.
func podsCgroup(server *options.KubeletServer) string {
	return cm.NodeAllocatableRoot(server.CgroupRoot, true, server.CgroupDriver)
}

// reserveProcesses keeps processes from the pods, unless the user has reserved some. The kubelet subtracts a reservation
// from the limit of the kernel, so the reservation also includes what a cgroup around the pods withholds.
func reserveProcesses(server *options.KubeletServer, m pids.Machine) {
	const key = "pid"
	_, isOfSystem := server.SystemReserved[key]
	_, isOfKubernetes := server.KubeReserved[key]
	given := amount(server.SystemReserved[key]) + amount(server.KubeReserved[key])
	if given >= m.Limit { // the user has allowed for that cgroup
		return
	}
	more := m.Kernel - m.Limit
	if !isOfSystem && !isOfKubernetes {
		more += m.Reserve()
	}
	// An enforced reservation also becomes the limit of the cgroup for which it is reserved.
	var reserved *map[string]string
	switch {
	case more == 0:
		return
	case !slices.Contains(server.EnforceNodeAllocatable, kubelettypes.SystemReservedEnforcementKey):
		reserved = &server.SystemReserved
	case !slices.Contains(server.EnforceNodeAllocatable, kubelettypes.KubeReservedEnforcementKey):
		reserved = &server.KubeReserved
	default:
		return
	}
	changed := map[string]string{}
	maps.Copy(changed, *reserved)
	changed[key] = strconv.FormatInt(amount(changed[key])+more, 10)
	*reserved = changed
}

// amount returns the value of a quantity, or 0 for anything else. The kubelet rejects invalid ones.
func amount(quantity string) int64 {
	parsed, _ := resource.ParseQuantity(quantity)
	return parsed.Value()
}

// processNode implements pids.Node.
type processNode struct {
	kubelet *Kubelet
	runtime cri.RuntimeServiceClient
	systemd bool
}

// Pod returns a pod of the kubelet, or nil.
func (n processNode) Pod(uid types.UID) *corev1.Pod {
	running := n.kubelet.running.Load()
	if running == nil {
		return nil
	}
	for _, p := range running.GetPods() {
		if p.UID == uid {
			return p
		}
	}
	return nil
}

// SetLimit changes only the limit of processes. The kubelet's manager of cgroups would also reset those of huge pages.
func (n processNode) SetLimit(ctx context.Context, cgroup string, limit int64) error {
	text := strconv.FormatInt(limit, 10)
	if !n.systemd {
		return os.WriteFile(path.Join("/", pids.Directory(os.DirFS("/"), cgroup), "pids.max"), []byte(text), 0)
	}
	ctx, cancel := context.WithTimeout(ctx, guardTimeout)
	defer cancel()
	// systemd would replace a value in the file when it reloads.
	_, err := child.Output(ctx, "systemctl", "set-property", "--runtime", path.Base(cgroup), "TasksMax="+text)
	return err
}

// StopContainer kills a container. With a grace period, a Job could exit in good order and count as complete.
func (n processNode) StopContainer(ctx context.Context, id string) error {
	ctx, cancel := context.WithTimeout(ctx, guardTimeout)
	defer cancel()
	if _, err := n.runtime.StopContainer(ctx, &cri.StopContainerRequest{ContainerId: id}); err != nil {
		return fmt.Errorf("stop container %s: %w", id, err)
	}
	return nil
}

// Warn records an event about a pod.
func (n processNode) Warn(ctx context.Context, p *corev1.Pod, reason, message string) {
	client, err := n.kubelet.clientset()
	if err != nil {
		return // Ready reports it
	}
	ctx, cancel := context.WithTimeout(ctx, guardTimeout)
	defer cancel()
	kubeclient.Record(ctx, client, kubeclient.Event{
		Object:  corev1.ObjectReference{APIVersion: "v1", Kind: "Pod", Namespace: p.Namespace, Name: p.Name, UID: p.UID},
		Warning: true, Reason: reason, Message: message, Component: names.Kubelet, Node: n.kubelet.cfg.Node.Name,
	})
}
