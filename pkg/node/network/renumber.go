package network

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"github.com/containerd/log"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	cri "k8s.io/cri-api/pkg/apis/runtime/v1"

	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// renumberTimeout limits one attempt to stop a sandbox.
const renumberTimeout = 2 * time.Minute

// renumberPods stops the sandboxes whose address is from an earlier pod CIDR, which no other node
// routes here. The kubelet starts their pods again with a new address. A machine gets another pod CIDR
// if its Node was deleted while kelp did not run.
func renumberPods(ctx context.Context, node Node, reserved, socket string) {
	sandboxes, err := strandedSandboxes(node, reserved)
	if err != nil {
		log.G(ctx).WithError(err).Warn("failed to look for pods with addresses from an earlier pod CIDR")
	}
	for len(sandboxes) > 0 {
		id := sandboxes[0]
		sandboxes = sandboxes[1:]
		entry := log.G(ctx).WithField("name", id)
		if err := poll.Until(ctx, renumberTimeout, func(ctx context.Context) error { return stopSandbox(ctx, socket, id) }); err == nil {
			entry.Info("stopped pod sandbox with an address from an earlier pod CIDR")
		} else if ctx.Err() == nil {
			entry.WithError(err).Warn("failed to stop pod sandbox with an address from an earlier pod CIDR")
			sandboxes = append(sandboxes, id)
		}
	}
}

// strandedSandboxes returns the IDs of the sandboxes with an address outside of the node's pod CIDRs.
func strandedSandboxes(node Node, reserved string) ([]string, error) {
	pods, err := podAddresses(reserved)
	var ids []string
	for a, id := range pods {
		if !slices.ContainsFunc(node.PodCIDRs, func(c netip.Prefix) bool { return c.Contains(a) }) {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids), err
}

func stopSandbox(ctx context.Context, socket, id string) error {
	conn, err := grpc.NewClient("unix://"+socket, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		return err
	}
	defer conn.Close()
	_, err = cri.NewRuntimeServiceClient(conn).StopPodSandbox(ctx, &cri.StopPodSandboxRequest{PodSandboxId: id})
	return err
}
