package controllermanager

import (
	"context"
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/discovery/cached/memory"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/restmapper"
	generic "k8s.io/controller-manager/app"
	"k8s.io/controller-manager/pkg/clientbuilder"
	"k8s.io/kubernetes/cmd/kube-controller-manager/app"
	"k8s.io/kubernetes/cmd/kube-controller-manager/app/config"
	"k8s.io/kubernetes/cmd/kube-controller-manager/names"

	"github.com/kelp-project/kelp/pkg/internal/kubewatch"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/wakeup"
)

// policyStatus is the controller that checks the types in ValidatingAdmissionPolicies. kelp starts it
// with the first policy.
//
// Upstream (Kubernetes 1.37): its constructor generates the OpenAPI definitions of all types, which
// need 7 MB. Remove it when upstream generates them at their first use. TestControlPlane checks the
// status of a policy.
const policyStatus = names.ValidatingAdmissionPolicyStatusController

// policyStatusRetry is the pause after the controller has failed to get its service account.
const policyStatusRetry = 2 * time.Second

// takeController keeps upstream from starting a controller. It returns false if the user has
// disabled it.
func takeController(cfg *config.Config, name string) bool {
	controllers := &cfg.ComponentConfig.Generic.Controllers
	enabled := generic.IsControllerEnabled(name, nil, *controllers)
	*controllers = slices.Concat([]string{"-" + name}, *controllers) // the first match counts
	return enabled
}

// runPolicyStatus waits for a policy, and then runs the controller until ctx ends.
func runPolicyStatus(ctx context.Context, cfg *config.Config) error {
	factory := informers.NewSharedInformerFactory(cfg.Client, 0)
	var watches kubewatch.Group
	defer watches.Stop()
	exists := wakeup.New()
	policies := factory.Admissionregistration().V1().ValidatingAdmissionPolicies().Informer()
	kubewatch.Notify(&watches, policies, exists.Send) // the first change is an addition
	watches.Start(ctx, factory)
	select {
	case <-ctx.Done():
		return nil
	case <-exists:
	}
	dependencies := app.ControllerContext{
		ClientBuilder:   serviceAccounts(cfg),
		InformerFactory: factory,
		ComponentConfig: cfg.ComponentConfig,
		RESTMapper:      restmapper.NewDeferredDiscoveryRESTMapper(memory.NewMemCacheClient(cfg.Client.Discovery())),
	}
	loop := poll.Loop{Every: policyStatusRetry, Warning: "failed to start controller"}
	return loop.Run(ctx, func(ctx context.Context) error {
		controller, err := app.NewControllerDescriptors()[policyStatus].BuildController(ctx, dependencies)
		if err != nil {
			return fmt.Errorf("build %s: %w", policyStatus, err)
		}
		controller.Run(ctx)
		return nil
	})
}

// serviceAccounts returns the clients with which upstream's controllers act.
func serviceAccounts(cfg *config.Config) clientbuilder.ControllerClientBuilder {
	return clientbuilder.NewDynamicClientBuilder(rest.AnonymousClientConfig(cfg.Kubeconfig), cfg.Client.CoreV1(), metav1.NamespaceSystem)
}
