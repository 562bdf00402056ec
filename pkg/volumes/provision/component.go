package provision

import (
	"context"
	"errors"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/util/workqueue"
	"sigs.k8s.io/sig-storage-lib-external-provisioner/v13/controller"

	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/peer"
	"github.com/kelp-project/kelp/pkg/internal/readiness"
	"github.com/kelp-project/kelp/pkg/volumes/volumedir"
)

// Time between attempts. It grows from minRetry to maxRetry.
const (
	minRetry = time.Second
	maxRetry = 30 * time.Second
)

// ErrNode is wrapped by an error of Options.Admit after which the scheduler should select a node again.
var ErrNode = errors.New("the selected node is not usable")

// Options are the options of New.
type Options struct {
	// Kubeconfig is the kubeconfig of kelp, which can send requests to nodes.
	Kubeconfig string
	// Servers returns the API servers as host:port.
	Servers func(context.Context, kubernetes.Interface) ([]string, error)
	// Admit returns an error while a claim must not get an empty volume. The error becomes an event of the claim.
	Admit func(context.Context, *corev1.PersistentVolumeClaim) error
}

// Provisioner provisions and deletes volumes for the whole cluster.
type Provisioner struct {
	opts  Options
	ready readiness.Result
}

// New returns a provisioner that is not running yet.
func New(opts Options) *Provisioner { return &Provisioner{opts: opts} }

// Ready returns nil when volumes have been listed.
func (p *Provisioner) Ready(context.Context) error {
	return p.ready.Err("volumes have not been listed yet")
}

// Run provisions, resizes and deletes volumes until ctx is done. It can be called again.
func (p *Provisioner) Run(ctx context.Context) error {
	clients, err := kubeclient.Connect(p.opts.Kubeconfig, "kelp-local-storage")
	if err != nil {
		return err
	}
	client := clients.Kube
	factory := informers.NewSharedInformerFactoryWithOptions(client, 0, informers.WithTransform(kubeclient.WithoutManagedFields))
	claims, volumes, classes := factory.Core().V1().PersistentVolumeClaims(), factory.Core().V1().PersistentVolumes(), factory.Storage().V1().StorageClasses()
	nodeAPI, err := peer.NewNodes(clients.Config, func(ctx context.Context) ([]string, error) { return p.opts.Servers(ctx, client) })
	if err != nil {
		return err
	}
	local := &provisioner{client: client, volumes: volumes.Lister(), nodes: &nodes{client: nodeAPI}, admit: p.opts.Admit}
	if err := local.rememberDeleted(claims.Informer()); err != nil {
		return err
	}
	var workers sync.WaitGroup
	c := controller.NewProvisionController(ctx, client, volumedir.Provisioner, local,
		controller.LeaderElection(false), // only the leader runs this component
		controller.ClaimsInformer(claims.Informer()), controller.VolumesInformer(volumes.Informer()), controller.ClassesInformer(classes.Informer()),
		controller.RateLimiter(workqueue.NewTypedItemExponentialFailureRateLimiter[string](minRetry, maxRetry)),
		controller.FailedProvisionThreshold(0), controller.FailedDeleteThreshold(0), // no limit
		// A PersistentVolume can exist even if its creation returned an error. Without this
		// limiter, the controller would delete the data instead of trying again.
		controller.CreateProvisionedPVLimiter(workqueue.NewTypedItemExponentialFailureRateLimiter[string](minRetry, maxRetry)),
	)
	c.ControllerWaitGroup(&workers)
	defer workers.Wait()
	factory.StartWithContext(ctx)
	defer factory.Shutdown()
	factory.WaitForCacheSync(ctx.Done())
	p.ready.Set(nil)
	defer p.ready.Reset()
	workers.Go(func() { local.resizeAll(ctx, factory.Core().V1()) })
	workers.Go(func() { local.recordAllOwners(ctx, factory.Core().V1()) })
	c.Run(ctx)
	return nil
}
