package cluster

import (
	"context"
	"errors"
	"time"

	"github.com/containerd/log"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/metadata"

	"github.com/kelp-project/kelp/pkg/apis"
	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/watchhealth"
)

const (
	// busyInterval is the time between checks during an upgrade.
	busyInterval = 2 * time.Second
	// idleInterval is the duration of a watch if there is no upgrade.
	idleInterval = 10 * time.Minute
	// retryInterval is the time after an error. The CustomResourceDefinition is created some
	// seconds after the API server starts.
	retryInterval = 10 * time.Second
)

// clients are the API clients for a kubeconfig.
type clients struct {
	dynamic  dynamic.Interface
	kube     kubernetes.Interface
	metadata metadata.Interface
}

func connect(kubeconfig string) (clients, error) {
	all, err := kubeclient.Connect(kubeconfig, "kelp-upgrades")
	return clients{dynamic: all.Dynamic, kube: all.Kube, metadata: all.Metadata}, err
}

// watchUpgrades calls act with all Upgrades until ctx ends: when one changes for which concerns
// returns true, and after the time that act returned.
func watchUpgrades(ctx context.Context, c clients, concerns func(*metav1.PartialObjectMetadata) bool, act func(context.Context, []apis.Upgrade) (time.Duration, error)) {
	for ctx.Err() == nil {
		all, version, err := list(ctx, c.dynamic)
		// Without the definition there are no Upgrades, and other components report an unreachable API.
		var refused apierrors.APIStatus
		if err == nil || errors.As(err, &refused) && !apierrors.IsNotFound(err) {
			watchhealth.Record(ctx, "of Upgrades", err)
		}
		next := retryInterval
		if err == nil {
			if next, err = act(ctx, all); errors.Is(err, errChanged) {
				next, err = busyInterval, nil
			}
		}
		if err != nil {
			if ctx.Err() == nil {
				log.G(ctx).WithError(err).WithField("retry", retryInterval).Debug("failed to check upgrades")
			}
			poll.Pause(ctx, retryInterval)
			continue
		}
		limited, cancel := context.WithTimeout(ctx, next)
		waitForChange(limited, c.metadata, version, concerns)
		cancel()
	}
}

// waitForChange returns when an Upgrade has changed for which concerns returns true, or ctx is done.
// It watches only metadata: the status lists all nodes, and all nodes watch.
func waitForChange(ctx context.Context, client metadata.Interface, version string, concerns func(*metav1.PartialObjectMetadata) bool) {
	w, err := client.Resource(apis.Upgrades).Watch(ctx, metav1.ListOptions{ResourceVersion: version})
	if err != nil {
		poll.Pause(ctx, retryInterval)
		return
	}
	defer w.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case event, open := <-w.ResultChan():
			if o, ok := event.Object.(*metav1.PartialObjectMetadata); !open || !ok || concerns(o) {
				return
			}
		}
	}
}
