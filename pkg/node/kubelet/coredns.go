package kubelet

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"

	corev1 "k8s.io/api/core/v1"
	cri "k8s.io/cri-api/pkg/apis/runtime/v1"
	kubelettypes "k8s.io/kubelet/pkg/types"

	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

const (
	// maxNotesSize limits how many bytes are read of the notes of CoreDNS.
	maxNotesSize = 64 << 10
	// maxReason limits the length of a reason in a problem.
	maxReason = 500
)

// runningCoreDNS returns the containers of CoreDNS on this node.
func runningCoreDNS(ctx context.Context, runtime cri.RuntimeServiceClient) ([]*cri.Container, error) {
	running, err := runtime.ListContainers(ctx, &cri.ListContainersRequest{Filter: &cri.ContainerFilter{
		State:         &cri.ContainerStateValue{State: cri.ContainerState_CONTAINER_RUNNING},
		LabelSelector: map[string]string{kubelettypes.KubernetesPodNamespaceLabel: "kube-system", kubelettypes.KubernetesContainerNameLabel: "coredns"},
	}})
	if err != nil {
		return nil, fmt.Errorf("list containers: %w", err)
	}
	return running.GetContainers(), nil
}

// problemsOfCoreDNS returns the parts of its configuration that CoreDNS on this node does not use.
func problemsOfCoreDNS(ctx context.Context, runtime cri.RuntimeServiceClient) ([]error, error) {
	containers, err := runningCoreDNS(ctx, runtime)
	if err != nil {
		return nil, err
	}
	for _, c := range containers {
		status, err := runtime.ContainerStatus(ctx, &cri.ContainerStatusRequest{ContainerId: c.GetId()})
		if err != nil {
			return nil, fmt.Errorf("get status of container %s: %w", c.GetId(), err)
		}
		for _, m := range status.GetStatus().GetMounts() {
			if m.GetContainerPath() != corev1.TerminationMessagePathDefault {
				continue
			}
			problems, err := readNotes(m.GetHostPath())
			if err != nil || len(problems) > 0 {
				return problems, err // the replicas have the same files
			}
		}
	}
	return nil, nil
}

// note says why CoreDNS does not use a part of its configuration. The program in scripts/modules/coredns
// writes these to its termination log while it runs.
type note struct {
	Key      string `json:"key"` // of coredns-custom; empty for the Corefile
	Rejected bool   `json:"rejected"`
	Reason   string `json:"reason"`
}

func readNotes(path string) ([]error, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("read notes of CoreDNS: %w", err)
	}
	defer file.Close()
	var problems []error
	notes := json.NewDecoder(io.LimitReader(file, maxNotesSize))
	for {
		var n note
		if notes.Decode(&n) != nil {
			return problems, nil
		}
		problems = append(problems, n.problem())
	}
}

func (n note) problem() error {
	reason := printable.Shorten(printable.Line(n.Reason), maxReason)
	if n.Key == "" {
		const place = "ConfigMap kube-system/coredns"
		return health.Rejected(place, fmt.Errorf("CoreDNS rejects the Corefile of the %s, and will fail at its next start: %s", place, reason))
	}
	place := fmt.Sprintf("key %s of the ConfigMap kube-system/coredns-custom", printable.Line(n.Key))
	if n.Rejected {
		return health.Rejected(place, fmt.Errorf("CoreDNS rejects the %s: %s", place, reason))
	}
	return health.Ignored(place, reason, "")
}
