package controllermanager

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/containerd/log"
	"golang.org/x/sync/semaphore"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/util/workqueue"
	"k8s.io/controller-manager/pkg/clientbuilder"
	"k8s.io/kubernetes/cmd/kube-controller-manager/app/config"
	"k8s.io/kubernetes/cmd/kube-controller-manager/names"
	"k8s.io/kubernetes/pkg/controller/namespace/deletion"

	"github.com/kelp-project/kelp/pkg/controlplane/creations"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/kubewatch"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// The pauses before the first pass let every API server learn that a namespace takes no new objects.
const (
	pauseOfOneServer = time.Second
	pauseOfServers   = 5 * time.Second
)

// The longest pauses between two passes are those of upstream.
const (
	remainsPause = 8 * time.Second
	failurePause = time.Minute
)

// runNamespaces replaces upstream's namespace controller, and runs its deleter: after a first pause, when the pods are
// gone, and when the claims are gone. A namespace must never have two passes at once. The deleter knows only its name,
// so the slower pass would empty the next namespace with that name.
//
// Upstream (Kubernetes 1.37) pauses for 5 s before each pass. Remove it when upstream pauses only once.
// TestControlPlane deletes namespaces while objects are created in them.
func runNamespaces(ctx context.Context, cfg *config.Config, in Inputs) {
	pause := pauseOfServers
	if in.Single {
		pause = pauseOfOneServer
	}
	queue := workqueue.NewTypedDelayingQueue[string]()
	context.AfterFunc(ctx, queue.ShutDown)
	factory := informers.NewSharedInformerFactory(cfg.Client, 0)
	var watches kubewatch.Group
	defer watches.Stop()
	kubewatch.OnChange(&watches, factory.Core().V1().Namespaces().Informer(), func(before, after *corev1.Namespace) {
		if !isTerminating(after) {
			return
		}
		isQueued := isTerminating(before) && before.UID == after.UID
		if !isQueued {
			queue.AddAfter(after.Name, pause)
		}
	})
	watches.Start(ctx, factory)
	d := namespaceDeleter{
		accounts: serviceAccounts(cfg), creations: cmp.Or(in.Creations, &creations.Counter{}),
		passes: semaphore.NewWeighted(int64(cfg.ComponentConfig.NamespaceController.ConcurrentNamespaceSyncs)),
	}
	var deletions sync.WaitGroup
	defer deletions.Wait()
	for name, ended := queue.Get(); !ended; name, ended = queue.Get() {
		deletions.Go(func() {
			defer queue.Done(name)
			d.delete(ctx, name)
		})
	}
}

func isTerminating(n *corev1.Namespace) bool { return n != nil && n.DeletionTimestamp != nil }

type namespaceDeleter struct {
	accounts  clientbuilder.ControllerClientBuilder
	creations *creations.Counter
	passes    *semaphore.Weighted
}

// delete repeats passes until a namespace is empty or ctx ends.
func (d namespaceDeleter) delete(ctx context.Context, name string) {
	var clients kubeclient.Set
	for pause, logged := poll.Interval, ""; ; {
		err := d.pass(ctx, &clients, name)
		if err == nil || ctx.Err() != nil {
			return
		}
		if clients.Metadata != nil && awaitLeaving(ctx, clients.Metadata, name) {
			continue
		}
		longest := remainsPause
		if _, remains := errors.AsType[*deletion.ResourcesRemainingError](err); !remains {
			longest = failurePause
			if pause > time.Second && err.Error() != logged { // a pod that has just gone also causes an error
				logged = err.Error()
				log.G(ctx).WithError(err).WithField("name", name).Warn("failed to delete namespace, retrying")
			}
		}
		poll.Pause(ctx, pause)
		pause = min(2*pause, longest)
	}
}

// pass creates the clients unless they exist, and deletes what it can.
func (d namespaceDeleter) pass(ctx context.Context, clients *kubeclient.Set, name string) (err error) {
	defer func() {
		if failure := recover(); failure != nil {
			err = fmt.Errorf("panic: %v", failure)
		}
	}()
	for ctx.Err() == nil && d.creations.IsPending(name) {
		poll.Pause(ctx, poll.Interval)
	}
	if err := d.passes.Acquire(ctx, 1); err != nil {
		return err
	}
	defer d.passes.Release(1)
	if clients.Kube == nil {
		account, err := d.accounts.Config(names.NamespaceController)
		if err != nil {
			return err
		}
		account.QPS = -1 // a pass has requests for each kind
		if *clients, err = kubeclient.For(account); err != nil {
			return err
		}
	}
	deleter, err := newDeleter(ctx, *clients)
	if err != nil {
		return err
	}
	return deleter.Delete(ctx, name)
}

// awaitLeaving waits for a limited time until the terminating pods of a namespace are gone, or else its terminating
// claims. It returns false if there are none.
func awaitLeaving(ctx context.Context, client metadata.Interface, namespace string) bool {
	for _, resource := range []string{"pods", "persistentvolumeclaims"} {
		objects := client.Resource(corev1.SchemeGroupVersion.WithResource(resource)).Namespace(namespace)
		checkGone := func(ctx context.Context) error {
			list, err := objects.List(ctx, metav1.ListOptions{Limit: 1})
			if err == nil && len(list.Items) > 0 && list.Items[0].DeletionTimestamp != nil {
				return errors.New(resource + " are terminating")
			}
			return nil // the next pass reports an error
		}
		if checkGone(ctx) != nil {
			_ = poll.Until(ctx, remainsPause, checkGone) // a pass follows in any case
			return true
		}
	}
	return false
}

// newDeleter returns a deleter for one pass. It discovers the kinds first, because upstream's constructor would end the
// process if it found none.
func newDeleter(ctx context.Context, clients kubeclient.Set) (deletion.NamespacedResourcesDeleterInterface, error) {
	kinds, err := clients.Kube.Discovery().ServerPreferredNamespacedResources()
	if len(kinds) == 0 {
		return nil, errors.Join(errors.New("discovered no kinds"), err)
	}
	core := clients.Kube.CoreV1()
	discovered := func() ([]*metav1.APIResourceList, error) { return kinds, err } // with an error, the namespace stays
	return deletion.NewNamespacedResourcesDeleter(ctx, core.Namespaces(), clients.Metadata, core, discovered, corev1.FinalizerKubernetes), nil
}
