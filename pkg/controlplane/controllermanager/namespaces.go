package controllermanager

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/containerd/log"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/util/workqueue"
	generic "k8s.io/controller-manager/app"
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

// remainsTimeout is how long a pass waits for pods or claims to go. Upstream's controller then continues alone.
const remainsTimeout = 2 * time.Minute

func deletesNamespaces(cfg *config.Config) bool {
	return generic.IsControllerEnabled(names.NamespaceController, nil, cfg.ComponentConfig.Generic.Controllers)
}

// hurryNamespaces runs upstream's deleter for a terminating namespace after a pause, when its pods are gone, and when
// its claims are gone. Upstream's controller also runs, and deletes whatever takes longer or fails here.
//
// Upstream (Kubernetes 1.37) pauses for 5 s before each pass. Remove it when upstream pauses only once.
// TestControlPlane deletes namespaces while objects are created in them.
func hurryNamespaces(ctx context.Context, cfg *config.Config, in Inputs) error {
	pause := pauseOfServers
	if in.Single {
		pause = pauseOfOneServer
	}
	queue := workqueue.NewTypedDelayingQueue[string]()
	factory := informers.NewSharedInformerFactory(cfg.Client, 0)
	var watches kubewatch.Group
	defer watches.Stop()
	kubewatch.OnChange(&watches, factory.Core().V1().Namespaces().Informer(), func(before, after *corev1.Namespace) {
		if before != nil && after != nil && before.DeletionTimestamp == nil && after.DeletionTimestamp != nil {
			queue.AddAfter(after.Name, pause)
		}
	})
	watches.Start(ctx, factory)
	d := namespaceDeleter{accounts: serviceAccounts(cfg), creations: cmp.Or(in.Creations, &creations.Counter{})}
	kubewatch.Work(ctx, queue, int(cfg.ComponentConfig.NamespaceController.ConcurrentNamespaceSyncs), func(ctx context.Context, name string) {
		if err := d.delete(ctx, name); err != nil {
			log.G(ctx).WithError(err).WithField("name", name).Debug("left namespace to its controller")
		}
	})
	return nil
}

type namespaceDeleter struct {
	accounts  clientbuilder.ControllerClientBuilder
	creations *creations.Counter
}

func (d namespaceDeleter) delete(ctx context.Context, name string) (err error) {
	defer func() {
		if failure := recover(); failure != nil {
			err = fmt.Errorf("panic: %v", failure)
		}
	}()
	account, err := d.accounts.Config(names.NamespaceController)
	if err != nil {
		return err
	}
	account.QPS = -1 // a pass has a request for each kind
	clients, err := kubeclient.For(account)
	if err != nil {
		return err
	}
	deleter, err := newDeleter(ctx, clients)
	if err != nil {
		return err
	}
	for _, awaited := range []string{"", "pods", "persistentvolumeclaims"} {
		if err := poll.Until(ctx, remainsTimeout, func(ctx context.Context) error { return d.checkGone(ctx, clients, name, awaited) }); err != nil {
			return err
		}
		if err = deleter.Delete(ctx, name); err == nil {
			return nil
		}
	}
	return err
}

// checkGone returns an error while a namespace can still get an object, or has one of a resource, which can be "".
func (d namespaceDeleter) checkGone(ctx context.Context, clients kubeclient.Set, name, resource string) error {
	if d.creations.IsPending(name) {
		return errors.New("an object is being created")
	}
	if resource == "" {
		return nil
	}
	list, err := clients.Metadata.Resource(corev1.SchemeGroupVersion.WithResource(resource)).Namespace(name).List(ctx, metav1.ListOptions{Limit: 1})
	if err == nil && len(list.Items) > 0 {
		return errors.New("it has " + resource)
	}
	return err
}

// newDeleter discovers the kinds for upstream's constructor, which would end the process if it found none.
func newDeleter(ctx context.Context, clients kubeclient.Set) (deletion.NamespacedResourcesDeleterInterface, error) {
	kinds, err := clients.Kube.Discovery().ServerPreferredNamespacedResources()
	if len(kinds) == 0 {
		return nil, errors.Join(errors.New("discovered no kinds"), err)
	}
	discover := func() ([]*metav1.APIResourceList, error) { return kinds, nil }
	core := clients.Kube.CoreV1()
	deleter := deletion.NewNamespacedResourcesDeleter(ctx, core.Namespaces(), clients.Metadata, core,
		func() ([]*metav1.APIResourceList, error) { return discover() }, corev1.FinalizerKubernetes)
	discover = clients.Kube.Discovery().ServerPreferredNamespacedResources // each pass must know of all kinds, and of errors
	return deleter, nil
}
