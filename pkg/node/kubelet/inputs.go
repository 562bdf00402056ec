package kubelet

import (
	"context"
	"errors"
	"reflect"
	"time"

	"github.com/containerd/log"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	cri "k8s.io/cri-api/pkg/apis/runtime/v1"
	"k8s.io/kubernetes/cmd/kubelet/app/options"

	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// inputsInterval is the time between two searches for inputs that are not in effect.
const inputsInterval = 15 * time.Second

// reportInputs reports what the kubelet and this node's CoreDNS ignore, until ctx ends.
func (k *Kubelet) reportInputs(ctx context.Context, server *options.KubeletServer, external *externalIPs) {
	conn, err := grpc.NewClient("unix://"+k.cfg.Paths().ContainerdSocket, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		log.G(ctx).WithError(err).Error("failed to connect to containerd; ignored inputs are not reported")
		return
	}
	defer conn.Close()
	_ = poll.Loop{Every: inputsInterval}.Run(ctx, func(ctx context.Context) error { // no error is permanent
		health.Report(ctx, health.InputIgnored, errors.Join(k.pendingDropIns(), checkStaticPods(server.StaticPodPath, k.cfg.Node.Name), external.problem()))
		limited, cancel := context.WithTimeout(ctx, inputsInterval)
		defer cancel()
		problems, err := problemsOfCoreDNS(limited, cri.NewRuntimeServiceClient(conn))
		if err != nil {
			return err // the last result stays
		}
		health.Report(ctx, health.InputRejected, errors.Join(problems...))
		return nil
	})
}

// pendingDropIns returns a problem if the drop-ins have other settings than those of the running kubelet.
func (k *Kubelet) pendingDropIns() error {
	place := "a change in " + k.cfg.Kubelet.ConfigDir
	const correct = "correct it, or the node fails at the next start"
	current, err := ReadDropIns(k.cfg.Kubelet.ConfigDir)
	if err != nil {
		return health.Ignored(place, err.Error(), correct)
	}
	if reflect.DeepEqual(current, k.dropIns) {
		return nil
	}
	base := Configuration(k.cfg, k.in)
	wanted, err := Merge(base, current)
	if err != nil {
		return health.Ignored(place, err.Error(), correct)
	}
	running, _ := Merge(base, k.dropIns) // the kubelet has started with them
	if reflect.DeepEqual(wanted, running) {
		return nil
	}
	return health.Ignored(place, "the kubelet reads its drop-ins only when it starts", "restart kelp")
}
