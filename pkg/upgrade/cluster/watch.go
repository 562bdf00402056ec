package cluster

import (
	"context"
	"errors"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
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
type clients = kubeclient.Set

func connect(kubeconfig string) (clients, error) {
	return kubeclient.Connect(kubeconfig, "kelp-upgrades")
}

// watchUpgrades calls act with all Upgrades until ctx ends: when one changes for which concerns
// returns true, and after the time that act returned.
func watchUpgrades(ctx context.Context, c clients, concerns func(*metav1.PartialObjectMetadata) bool, act func(context.Context, []apis.Upgrade) (time.Duration, error)) {
	actAndWait := func(ctx context.Context) error {
		all, version, err := list(ctx, c.Dynamic)
		// Without the definition there are no Upgrades, and other components report an unreachable API.
		refused := errors.As(err, new(apierrors.APIStatus)) && !apierrors.IsNotFound(err)
		if err == nil || refused {
			watchhealth.Record(ctx, "of Upgrades", err)
		}
		if err != nil {
			return err
		}
		next, err := act(ctx, all)
		if errors.Is(err, errChanged) {
			next = busyInterval
		} else if err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(ctx, next)
		defer cancel()
		waitForChange(ctx, c.Metadata, version, concerns)
		return nil
	}
	for ctx.Err() == nil {
		_ = poll.Retry(ctx, "", poll.Backoff{Min: retryInterval}, actAndWait) // fails only when ctx ends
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
