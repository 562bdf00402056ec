package apiserver

import (
	"context"
	"errors"
	"reflect"
	"sync"
	"time"

	"github.com/containerd/log"
	genericapiserver "k8s.io/apiserver/pkg/server"
	"k8s.io/client-go/informers"
	"k8s.io/kubernetes/pkg/registry/core/service/ipallocator/controller"

	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// Upstream (Kubernetes 1.37) exits the process when a post-start hook fails, for example after a
// timeout. That would stop the datastore and the kubelet, too, so failed hooks are retried instead,
// through a private field. Remove it when upstream retries them. TestFailedPostStartHooksAreRetried
// uses upstream's server, and TestUpstreamSource finds the name of addressesHook.

const (
	hookRetryInterval = time.Second
	// addressesHook checks the addresses and node ports of Services. It cannot be retried if its
	// first check of the addresses fails.
	addressesHook = "start-service-ip-repair-controllers"
	// addressesInterval is the same as upstream's.
	addressesInterval = 3 * time.Minute
)

// retryHooks makes a server retry all hooks until they succeed. For hooks that work only once,
// replacements has the functions to retry, by name.
func retryHooks(ctx context.Context, server *genericapiserver.GenericAPIServer, replacements map[string]genericapiserver.PostStartHookFunc) error {
	// PostStartHooks returns the server's own map, but the type of its values is not exported.
	entries := reflect.ValueOf(server.PostStartHooks())
	for _, key := range entries.MapKeys() {
		entry := reflect.New(entries.Type().Elem()).Elem()
		entry.Set(entries.MapIndex(key))
		field := entry.FieldByName("hook")
		if !field.IsValid() || field.Type() != reflect.TypeFor[genericapiserver.PostStartHookFunc]() {
			return errors.New("retry post-start hooks: unknown upstream type")
		}
		hook := (*genericapiserver.PostStartHookFunc)(field.Addr().UnsafePointer())
		*hook = retried(ctx, key.String(), *hook, replacements[key.String()])
		entries.SetMapIndex(key, entry)
	}
	return nil
}

// retried returns a hook that runs until it succeeds or the server stops.
func retried(ctx context.Context, name string, hook, again genericapiserver.PostStartHookFunc) genericapiserver.PostStartHookFunc {
	if again == nil {
		again = hook
	}
	// As with upstream, a hook also runs if the server is already stopping. It must never return an error.
	ctx = log.WithLogger(context.WithoutCancel(ctx), log.G(ctx).WithField("name", name))
	return func(server genericapiserver.PostStartHookContext) error {
		run := hook
		return poll.Retry(ctx, "post-start hook failed, retrying", poll.Backoff{Min: hookRetryInterval}, func(context.Context) error {
			err := run(server)
			run = again
			if server.Err() != nil {
				return nil
			}
			return err
		})
	}
}

// checkAddresses replaces addressesHook after that has failed. It starts a new controller for
// addresses, which background tracks; the check of node ports is still running.
func checkAddresses(factory informers.SharedInformerFactory, background *sync.WaitGroup) genericapiserver.PostStartHookFunc {
	return func(server genericapiserver.PostStartHookContext) error {
		clients, err := kubeclient.For(server.LoopbackClientConfig)
		if err != nil {
			return err
		}
		repair := controller.NewRepairIPAddress(addressesInterval, clients.Kube, factory.Core().V1().Services(),
			factory.Networking().V1().ServiceCIDRs(), factory.Networking().V1().IPAddresses())
		checked, ended, stop := make(chan struct{}), make(chan struct{}), make(chan struct{})
		context.AfterFunc(server, func() { close(stop) })
		background.Go(func() {
			defer close(ended)
			repair.RunUntil(func() { close(checked) }, stop)
		})
		select {
		case <-checked:
			return nil
		case <-ended:
			return errors.New("check Service addresses: see the log for the reason")
		}
	}
}
