package kubelet

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"time"

	"github.com/containerd/log"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	cri "k8s.io/cri-api/pkg/apis/runtime/v1"
	"k8s.io/kubernetes/cmd/kubelet/app/options"
	"k8s.io/kubernetes/pkg/api/legacyscheme"

	"github.com/kelp-project/kelp/pkg/health"
	"github.com/kelp-project/kelp/pkg/internal/document"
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
		health.Report(ctx, health.InputIgnored, errors.Join(k.pendingDropIns(), k.problemsOfStaticPods(server.StaticPodPath), external.problem()))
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

// pendingDropIns returns a problem if the drop-ins are valid, and have other settings than those of
// the running kubelet.
func (k *Kubelet) pendingDropIns() error {
	place := "a change in " + k.cfg.Kubelet.ConfigDir
	current, err := ReadDropIns(k.cfg.Kubelet.ConfigDir)
	if err != nil {
		return nil //nolint:nilerr // the check of the next start reports it
	}
	if reflect.DeepEqual(current, k.dropIns) {
		return nil
	}
	base := Configuration(k.cfg, k.in)
	wanted, err := Merge(base, current)
	if err != nil {
		return nil //nolint:nilerr // see above
	}
	running, _ := Merge(base, k.dropIns) // the kubelet has started with them
	if reflect.DeepEqual(wanted, running) {
		return nil
	}
	return health.Ignored(place, "the kubelet reads its drop-ins only when it starts", "restart kelp")
}

// CheckStaticPods returns a problem for each mistake in the manifests of static pods.
func (k *Kubelet) CheckStaticPods() error {
	dropIns, err := ReadDropIns(k.cfg.Kubelet.ConfigDir)
	if err != nil {
		return nil //nolint:nilerr // Check reports it
	}
	server, _, err := Server(k.cfg, k.in, dropIns)
	if err != nil {
		return nil //nolint:nilerr // see above
	}
	return k.problemsOfStaticPods(server.StaticPodPath)
}

// problemsOfStaticPods returns the problems of the manifests at a path, and of the keys that the kubelet
// skips in them.
func (k *Kubelet) problemsOfStaticPods(path string) error {
	if path == "" {
		return nil
	}
	problems := []error{checkStaticPods(path, k.cfg.Node.Name)}
	files, _ := filepath.Glob(filepath.Join(path, "[^.]*")) // the pattern is valid
	for _, file := range append(files, path) {
		if info, err := os.Stat(file); err != nil || !info.Mode().IsRegular() {
			continue
		}
		text, _ := os.ReadFile(file) // checkStaticPods reports the error
		if err := document.UnknownKeys(legacyscheme.Scheme, text); err != nil {
			problems = append(problems, health.Ignored("a part of "+file, err.Error(), ""))
		}
	}
	return errors.Join(problems...)
}
