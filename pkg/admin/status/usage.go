package status

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"k8s.io/client-go/kubernetes"
	stats "k8s.io/kubelet/pkg/apis/stats/v1alpha1"
	"k8s.io/utils/ptr"

	"github.com/kelp-project/kelp/pkg/admin/observe/objects"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/internal/fanout"
	"github.com/kelp-project/kelp/pkg/internal/printable"
)

// usageTimeout limits the request to a kubelet.
const usageTimeout = 2 * time.Second

// Usage says how much of its resources a node uses, according to its kubelet.
type Usage struct {
	CPU    Share `json:"cpu,omitzero"`    // thousandths of a core
	Memory Share `json:"memory,omitzero"` // bytes, without caches that the kernel can drop
	Disk   Share `json:"disk,omitzero"`   // bytes, on the disk of the pods
}

// Share is a part of a resource. It is zero if it is unknown.
type Share struct {
	Used  uint64 `json:"used"`
	Total uint64 `json:"total"`
}

// of returns the share in percent, followed by a text for its total.
func (s Share) of(total string) string {
	if s.Total == 0 {
		return "?"
	}
	return fmt.Sprintf("%.0f%% of %s", 100*float64(s.Used)/float64(s.Total), total)
}

func (u Usage) cells() []string {
	return []string{u.CPU.of(fmt.Sprint(float64(u.CPU.Total) / 1000)), u.Memory.of(printable.Size(u.Memory.Total)), u.Disk.of(printable.Size(u.Disk.Total))}
}

// addUsage asks the kubelets of the nodes that the table shows, if this is a server whose API works.
func (c *Cluster) addUsage(ctx context.Context, cfg config.Config) {
	if c.Problem != "" {
		return
	}
	client, err := objects.Connect(cfg, true)
	if err != nil {
		return // the summary has this error
	}
	ready := slices.DeleteFunc(c.shownNodes(), func(n *Node) bool { return !n.Ready || n.milliCPU == 0 })
	ask := func(ctx context.Context, n *Node) (Usage, error) { return askUsage(ctx, client.Kube, n) }
	for _, a := range fanout.Ask(ctx, ready, usageTimeout, ask) {
		if a.Err == nil { // the table has question marks for the others
			a.Machine.Usage = a.Value
		}
	}
}

func askUsage(ctx context.Context, client kubernetes.Interface, n *Node) (Usage, error) {
	body, err := client.CoreV1().RESTClient().Get().Resource("nodes").Name(n.Name).SubResource("proxy").Suffix("stats/summary").MaxRetries(0).DoRaw(ctx)
	if err != nil {
		return Usage{}, err
	}
	var summary struct {
		Node stats.NodeStats `json:"node"`
	}
	if err := json.Unmarshal(body, &summary); err != nil {
		return Usage{}, err
	}
	return usageOf(summary.Node, n.milliCPU), nil
}

func usageOf(node stats.NodeStats, milliCPU uint64) (u Usage) {
	cpu := node.CPU
	if cpu != nil && cpu.UsageNanoCores != nil {
		u.CPU = Share{Used: *cpu.UsageNanoCores / 1e6, Total: milliCPU}
	}
	m := node.Memory
	if m != nil && m.AvailableBytes != nil {
		u.Memory.Used = ptr.Deref(m.WorkingSetBytes, 0)
		u.Memory.Total = u.Memory.Used + *m.AvailableBytes
	}
	fs := node.Fs
	if fs != nil && fs.AvailableBytes != nil {
		u.Disk.Used = ptr.Deref(fs.UsedBytes, 0)
		u.Disk.Total = u.Disk.Used + *fs.AvailableBytes // as df counts, without the blocks for root
	}
	return u
}
