package apiserver

import (
	"context"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	genericapiserver "k8s.io/apiserver/pkg/server"
	"k8s.io/client-go/kubernetes"
	"k8s.io/kubernetes/cmd/kube-apiserver/app"
	schedulingv1 "k8s.io/kubernetes/pkg/apis/scheduling/v1"
	rbacrest "k8s.io/kubernetes/pkg/registry/rbac/rest"
	schedulingrest "k8s.io/kubernetes/pkg/registry/scheduling/rest"

	"github.com/kelp-project/kelp/pkg/internal/kubeclient"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// hookTimeout is how long a hook may fail before the failure is logged. It is retried until it
// succeeds.
const hookTimeout = 30 * time.Second

// disableSlowHooks disables the hooks that create the default roles and priority classes.
//
// Upstream (Kubernetes 1.37) waits a second before it runs them, which is half of a restart. kelp's
// hooks omit its migrations of roles from before Kubernetes 1.15. Remove it when upstream does not
// wait. TestUpstreamSource finds the waits and the list of migrations.
func disableSlowHooks(cfg *app.Config) {
	cfg.KubeAPIs.ControlPlane.Generic.DisabledPostStartHooks.Insert(rbacrest.PostStartHookName, schedulingrest.PostStartHookName)
}

// addFastHooks adds hooks that do the same without delay and in parallel. It calls rolesWritten
// when the slowest of them has finished.
func addFastHooks(server *genericapiserver.GenericAPIServer, rolesWritten func()) error {
	for name, ensure := range map[string]func(context.Context, kubernetes.Interface) error{
		"kelp-rbac-bootstrap-roles": func(ctx context.Context, client kubernetes.Interface) error {
			err := ensureRoles(ctx, client)
			if err == nil {
				rolesWritten()
			}
			return err
		},
		"kelp-system-priority-classes": ensurePriorityClasses,
	} {
		if err := server.AddPostStartHook(name, hook(ensure)); err != nil {
			return fmt.Errorf("add post-start hook %s: %w", name, err)
		}
	}
	return nil
}

func hook(ensure func(context.Context, kubernetes.Interface) error) genericapiserver.PostStartHookFunc {
	return func(hook genericapiserver.PostStartHookContext) error {
		clients, err := kubeclient.For(hook.LoopbackClientConfig)
		if err != nil {
			return err
		}
		return poll.Until(hook, hookTimeout, func(ctx context.Context) error { return ensure(ctx, clients.Kube) })
	}
}

// ensurePriorityClasses creates the priority classes of system pods.
func ensurePriorityClasses(ctx context.Context, client kubernetes.Interface) error {
	classes := client.SchedulingV1().PriorityClasses()
	for _, class := range schedulingv1.SystemPriorityClasses() {
		_, err := classes.Get(ctx, class.Name, metav1.GetOptions{})
		if err == nil {
			continue
		}
		if !apierrors.IsNotFound(err) {
			return fmt.Errorf("get priority class %s: %w", class.Name, err)
		}
		if _, err := classes.Create(ctx, class, metav1.CreateOptions{}); err != nil && !apierrors.IsAlreadyExists(err) {
			return fmt.Errorf("create priority class %s: %w", class.Name, err)
		}
	}
	return nil
}
