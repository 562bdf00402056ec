package controllermanager

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"
	"k8s.io/client-go/tools/cache"
	"k8s.io/component-base/compatibility"
	"k8s.io/component-base/configz"
	"k8s.io/kubernetes/cmd/kube-controller-manager/app"
	"k8s.io/kubernetes/cmd/kube-controller-manager/app/options"
	"k8s.io/kubernetes/cmd/kube-controller-manager/names"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/controlplane/creations"
	"github.com/kelp-project/kelp/pkg/controlplane/internal/flags"
	"github.com/kelp-project/kelp/pkg/internal/arguments"
	"github.com/kelp-project/kelp/pkg/internal/nodewatch"
	"github.com/kelp-project/kelp/pkg/pki"
)

// ControllerManager is kube-controller-manager in this process.
type ControllerManager struct {
	cfg    config.Config
	paths  config.Paths
	in     Inputs
	health flags.Health
	merged func() (*arguments.Set, error) // cached, because Ready is called often
}

// Inputs are the dependencies of the controller manager.
type Inputs struct {
	Paths config.Paths
	// Single is set if the datastore allows only one server.
	Single bool
	// Creations are those of the API server in this process. It can be nil.
	Creations *creations.Counter
}

// New returns the controller manager. It does not start before Run.
func New(cfg config.Config, in Inputs) *ControllerManager {
	c := &ControllerManager{cfg: cfg, paths: in.Paths, in: in}
	c.merged = sync.OnceValues(func() (*arguments.Set, error) {
		_, set, err := c.options()
		return set, err
	})
	return c
}

// Merged returns all arguments, including the user's.
func (c *ControllerManager) Merged() (*arguments.Set, error) { return c.merged() }

// Check returns an error if the controller manager would reject its arguments when it starts.
func (c *ControllerManager) Check() error {
	opts, set, err := c.options()
	if err != nil {
		return err
	}
	registry := compatibility.NewComponentGlobalsRegistry() // that of the process must not change
	if err := registry.Set(); err != nil {
		return fmt.Errorf("create registry of feature gates: %w", err)
	}
	opts.ComponentGlobalsRegistry = registry
	problem := opts.Validate(app.KnownControllers(), app.ControllersDisabledByDefault(), app.ControllerAliases())
	return set.Explain(append(flags.CheckValues(set), problem)...)
}

func (c *ControllerManager) options() (*options.KubeControllerManagerOptions, *arguments.Set, error) {
	opts, err := options.NewKubeControllerManagerOptions()
	if err != nil {
		return nil, nil, fmt.Errorf("create options of kube-controller-manager: %w", err)
	}
	set := Args(c.cfg, c.paths)
	all := flags.Of("kube-controller-manager", opts.Flags(app.KnownControllers(), app.ControllersDisabledByDefault(), app.ControllerAliases()))
	return opts, set, all.Parse(set, c.cfg.Args.ControllerManager)
}

// informersName is the name that upstream registers for its informers.
const informersName = "kube-controller-manager"

// Run runs the controllers until ctx ends. It can be called again after it has returned. It waits
// for the API server first, for which upstream would wait only ten seconds.
func (c *ControllerManager) Run(ctx context.Context) error {
	opts, set, err := c.options()
	if err != nil {
		return err
	}
	if err := flags.Verbosity(set); err != nil {
		return err
	}
	if err := nodewatch.UntilAllowed(ctx, pki.KubeconfigOf(c.paths, pki.ControllerManager), "/healthz"); err != nil {
		if ctx.Err() != nil {
			return nil
		}
		return err
	}
	if err := freeInformers(); err != nil {
		return err
	}
	// If upstream fails, its server must stop before the port is free.
	ctx, cancel := context.WithCancel(ctx)
	defer func() {
		cancel()
		flags.CloseListener(opts.SecureServing)
	}()
	// Events must be recorded until the controllers have stopped, so they do not depend on ctx.
	cfg, err := opts.Config(context.WithoutCancel(ctx), app.KnownControllers(), app.ControllersDisabledByDefault(), app.ControllerAliases())
	if err != nil {
		return fmt.Errorf("validate arguments of kube-controller-manager: %w", err)
	}
	defer configz.Delete(app.ConfigzName)
	group, running := errgroup.WithContext(ctx)
	if takeController(cfg, policyStatus) {
		group.Go(func() error { return runPolicyStatus(running, cfg) })
	}
	if takeController(cfg, names.NamespaceController) {
		group.Go(func() error { runNamespaces(running, cfg, c.in); return nil })
	}
	// Upstream runs in this goroutine, so that the supervisor recovers from its panics.
	err = app.Run(running, cfg.Complete())
	stopped := ctx.Err() != nil
	cancel()
	if err := errors.Join(err, group.Wait()); err != nil && !stopped {
		return fmt.Errorf("run kube-controller-manager: %w", err)
	}
	return nil
}

// freeInformers unregisters the name of upstream's informers.
//
// Upstream (Kubernetes 1.37) keeps it if it stops before the controllers run, and then cannot start
// again. Remove it when upstream always releases the name. TestUpstreamSource finds the name.
func freeInformers() error {
	name, err := cache.NewInformerName(informersName)
	if err != nil {
		// There is no other way to unregister it. This also removes the informer metrics of other
		// components.
		cache.ResetInformerNamesForTesting()
		name, err = cache.NewInformerName(informersName)
	}
	if err != nil {
		return fmt.Errorf("register informers of kube-controller-manager: %w", err)
	}
	name.Release()
	return nil
}

// Ready returns an error until the controllers are built, and /healthz succeeds.
func (c *ControllerManager) Ready(ctx context.Context) error {
	set, err := c.Merged()
	if err != nil {
		return err
	}
	report, err := c.health.Check(ctx, set, healthPath, pki.FilesOf(c.paths, pki.ControllerManagerServing).CA)
	if err != nil {
		return err
	}
	return checkBuilt(report)
}

// healthPath lists the health checks.
const healthPath = "/healthz?verbose"

// checkBuilt returns an error unless a report of healthPath has the checks of the controllers. Upstream
// is healthy without them while it builds the controllers, which a stop cannot interrupt. It then adds
// all checks at once, the first for a controller that no argument disables.
func checkBuilt(report string) error {
	if !strings.Contains(report, names.ServiceAccountTokenController) {
		return errors.New("kube-controller-manager is building its controllers")
	}
	return nil
}
