package apiserver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"k8s.io/apimachinery/pkg/runtime"
	utilerrors "k8s.io/apimachinery/pkg/util/errors"
	"k8s.io/apiserver/pkg/admission"
	"k8s.io/apiserver/pkg/admission/plugin/namespace/lifecycle"
	genericapiserver "k8s.io/apiserver/pkg/server"
	"k8s.io/apiserver/pkg/server/options/encryptionconfig/controller"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/cache"
	aggregator "k8s.io/kube-aggregator/pkg/apiserver"
	"k8s.io/kubernetes/cmd/kube-apiserver/app"
	"k8s.io/kubernetes/cmd/kube-apiserver/app/options"
	controlplane "k8s.io/kubernetes/pkg/controlplane/apiserver"
	"k8s.io/kubernetes/pkg/controlplane/reconcilers"

	"github.com/kelp-project/kelp/pkg/cluster/registry"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/controlplane/baseline"
	"github.com/kelp-project/kelp/pkg/controlplane/creations"
	"github.com/kelp-project/kelp/pkg/controlplane/denials"
	"github.com/kelp-project/kelp/pkg/controlplane/internal/coexist"
	"github.com/kelp-project/kelp/pkg/controlplane/internal/flags"
	"github.com/kelp-project/kelp/pkg/controlplane/listener"
	"github.com/kelp-project/kelp/pkg/controlplane/metricsapi"
	"github.com/kelp-project/kelp/pkg/internal/arguments"
	"github.com/kelp-project/kelp/pkg/internal/poll"
)

// identityInterval is how often the API server renews the lease that contains its identity. The lease is
// valid for an hour. Upstream renews it every 10 s, which would be a third of the writes of an idle
// cluster.
const identityInterval = 10 * time.Minute

// Inputs are the dependencies of the API server.
type Inputs struct {
	Paths     config.Paths
	Datastore Datastore
	// Single is set if the datastore allows only one server.
	Single bool
	// Publish is called when the API server starts to serve requests.
	Publish func(listener.API)
	// Handlers are kelp's own endpoints by path, which the API server authenticates and authorizes.
	// They replace those of upstream. A path that ends with a slash includes all paths below it.
	Handlers map[string]http.Handler
	// Streams are the beginnings of the paths whose responses may take longer than a minute.
	Streams []string
	// CheckNode returns an error if a node must not write these claims into its Node object.
	CheckNode func(ctx context.Context, node string, claims registry.Claims) error
	// AdaptToDrill changes each Pod and PersistentVolume before it is stored. It is nil unless the
	// cluster is a drill.
	AdaptToDrill func(object, old runtime.Object)
	// Denials counts the requests that the authorizer denies. It can be nil.
	Denials *denials.Counter
	// Creations counts the objects that are about to be stored. It can be nil.
	Creations *creations.Counter
}

// APIServer is kube-apiserver in this process.
type APIServer struct {
	cfg        config.Config
	in         Inputs
	loopback   atomic.Pointer[loopback]
	listener   atomic.Pointer[nopListener]
	served     chan struct{}  // closed when the API server first serves requests
	once       sync.Once      // closes it
	background sync.WaitGroup // goroutines that post-start hooks have started
}

// New returns the API server. It does not start before Run.
func New(cfg config.Config, in Inputs) *APIServer {
	return &APIServer{cfg: cfg, in: in, served: make(chan struct{})}
}

// Merged returns all arguments, including the user's. It also validates the files that they refer
// to.
func (a *APIServer) Merged() (*arguments.Set, error) {
	_, set, err := a.options()
	if err != nil {
		return nil, err
	}
	return set, checkAuditPolicy(set, a.in.Paths)
}

func (a *APIServer) options() (*options.ServerRunOptions, *arguments.Set, error) {
	gates, err := flags.Gates(a.cfg.Args)
	if err != nil {
		return nil, nil, err
	}
	set := Args(a.cfg, a.in.Paths, a.in.Datastore, gates)
	opts := options.NewServerRunOptions()
	addNodeEvents(opts)
	addServicePorts(opts)
	addSingleWriter(opts)
	addPlugin(opts, baseline.PluginName, baseline.NewPlugin())
	addNodeClaims(opts, a.in.CheckNode)
	addDrill(opts, a.in.AdaptToDrill)
	recheck, err := creations.NewPlugin(cmp.Or(a.in.Creations, &creations.Counter{}))
	if err != nil {
		return nil, nil, err
	}
	addPlugin(opts, creations.PluginName, recheck)
	opts.Admission.GenericAdmission.Decorators = append(opts.Admission.GenericAdmission.Decorators, coexist.Exemptions)
	all := flags.Of("kube-apiserver", opts.Flags())
	err = all.Parse(set, a.cfg.Args.APIServer)
	if plugins := opts.Admission.GenericAdmission; !isEnabled(plugins, lifecycle.PluginName) {
		plugins.DisablePlugins = append(plugins.DisablePlugins, creations.PluginName)
	}
	return opts, set, err
}

// Run serves the API until ctx ends.
func (a *APIServer) Run(ctx context.Context) error {
	opts, err := a.parse()
	if err != nil {
		return err
	}
	stopReports := a.reportFeatures(ctx, opts)
	defer stopReports()
	controller.EncryptionConfigFileChangePollDuration = encryptionPollInterval
	controlplane.IdentityLeaseRenewIntervalPeriod = identityInterval

	var api context.Context
	var server *aggregator.APIAggregator
	var specs *openAPISpecs
	address := &net.TCPAddr{IP: loopbackOf(a.cfg.API).AsSlice(), Port: int(a.cfg.API.HTTPSPort)}
	l := newNopListener(address, func() { a.publish(api, server, specs) })
	a.listener.Store(l)
	opts.SecureServing.Listener = l
	api, endAPI := requestContext(ctx, l)
	defer endAPI()

	completed, err := complete(ctx, opts)
	if err != nil {
		return err
	}
	if err := reloadServiceAccountKeys(completed); err != nil {
		return err
	}
	completed.InformerName, err = cache.NewInformerName("kube-apiserver")
	if err != nil {
		return fmt.Errorf("register informers of kube-apiserver: %w", err)
	}
	defer completed.InformerName.Release()
	defer a.background.Wait()
	server, specs, err = a.build(ctx, completed)
	if err != nil {
		return fmt.Errorf("build kube-apiserver: %w", err)
	}
	prepared, err := server.PrepareRun()
	if err != nil {
		return fmt.Errorf("prepare kube-apiserver: %w", err)
	}
	specs.start()
	defer a.loopback.Store(nil)
	if err := prepared.Run(ctx); err != nil && ctx.Err() == nil {
		return fmt.Errorf("run kube-apiserver: %w", err)
	}
	return nil
}

// parse returns the options for the arguments, and writes the files that these refer to.
func (a *APIServer) parse() (*options.ServerRunOptions, error) {
	opts, set, err := a.options()
	if err != nil {
		return nil, err
	}
	if err := writeFiles(a.in.Paths, set); err != nil {
		return nil, err
	}
	return opts, flags.Verbosity(set)
}

// complete does what upstream's command does between parsing the flags and running.
func complete(ctx context.Context, opts *options.ServerRunOptions) (options.CompletedOptions, error) {
	if err := opts.GenericServerRunOptions.ComponentGlobalsRegistry.Set(); err != nil {
		return options.CompletedOptions{}, fmt.Errorf("set feature gates: %w", err)
	}
	rest.SetDefaultWarningHandler(rest.NoWarnings{})
	completed, err := opts.Complete(ctx)
	if err != nil {
		return options.CompletedOptions{}, fmt.Errorf("complete options of kube-apiserver: %w", err)
	}
	if problems := completed.Validate(); len(problems) != 0 {
		return options.CompletedOptions{}, fmt.Errorf("validate arguments of kube-apiserver: %w", utilerrors.NewAggregate(problems))
	}
	return completed, nil
}

func (a *APIServer) build(ctx context.Context, completed options.CompletedOptions) (*aggregator.APIAggregator, *openAPISpecs, error) {
	cfg, err := app.NewConfig(completed)
	if err != nil {
		return nil, nil, err
	}
	if a.in.Single {
		// API servers publish their addresses for each other every 10 s, which would be another third of
		// the writes of an idle cluster.
		cfg.KubeAPIs.ControlPlane.Extra.PeerEndpointReconcileInterval = 24 * time.Hour
		// The only API server needs no lease to know the endpoints of the Service kubernetes.
		if extra := &cfg.KubeAPIs.Extra; extra.EndpointReconcilerType == reconcilers.LeaseEndpointReconcilerType {
			extra.EndpointReconcilerType = reconcilers.MasterCountReconcilerType
		}
	}
	if a.in.Denials != nil {
		// Each request passes the filters of the aggregator, and those of no other server in the chain.
		authorization := &cfg.Aggregator.GenericConfig.Authorization
		authorization.Authorizer = a.in.Denials.Observe(authorization.Authorizer)
	}
	allowStreams(&cfg.Aggregator.GenericConfig.LongRunningFunc, a.in.Streams)
	disableSlowHooks(cfg)
	deferOpenAPI(cfg.KubeAPIs.ControlPlane.Generic)
	definitions := cfg.ApiExtensions.GenericConfig
	deferOpenAPI(&definitions.Config)
	definitions.AggregatedDiscoveryGroupManager = oldTraefikLast{definitions.AggregatedDiscoveryGroupManager}
	metricsapi.DescribeTypes(cfg.KubeAPIs.ControlPlane.Generic.OpenAPIConfig, cfg.KubeAPIs.ControlPlane.Generic.OpenAPIV3Config)
	ready, err := cfg.Complete()
	if err != nil {
		return nil, nil, err
	}
	server, err := app.CreateServerChain(ready)
	if err != nil {
		return nil, nil, err
	}
	builtin, ok := server.GenericAPIServer.NextDelegate().(*genericapiserver.GenericAPIServer)
	if !ok {
		return nil, nil, fmt.Errorf("aggregator delegates to unknown type %T", server.GenericAPIServer.NextDelegate())
	}
	if err := coexist.ReplacePlaceholders(builtin.NextDelegate()); err != nil {
		return nil, nil, err
	}
	if err := metricsapi.Install(ctx, builtin, metricsapi.Options{
		Informers:   cfg.KubeAPIs.ControlPlane.VersionedInformers,
		APIServices: server.APIRegistrationInformers.Apiregistration().V1().APIServices(),
		Kubelets:    cfg.KubeAPIs.Extra.KubeletClientConfig,
	}); err != nil {
		return nil, nil, err
	}
	specs, err := newOpenAPISpecs(cfg.KubeAPIs.ControlPlane.Generic, server.GenericAPIServer, builtin)
	if err != nil {
		return nil, nil, err
	}
	if err := server.GenericAPIServer.AddPostStartHook("kelp-index-definitions", func(hook genericapiserver.PostStartHookContext) error {
		a.background.Go(func() { specs.custom.index.run(hook) })
		return nil
	}); err != nil {
		return nil, nil, err
	}
	for path, handler := range a.in.Handlers {
		server.GenericAPIServer.Handler.NonGoRestfulMux.Unregister(path) // such as upstream's /metrics
		if strings.HasSuffix(path, "/") {
			server.GenericAPIServer.Handler.NonGoRestfulMux.HandlePrefix(path, handler)
		} else {
			server.GenericAPIServer.Handler.NonGoRestfulMux.Handle(path, handler)
		}
	}
	chain := server.GenericAPIServer.Handler
	chain.FullHandlerChain = awaitRoles(chain.FullHandlerChain, cfg.KubeAPIs.ControlPlane.VersionedInformers, builtin.LoopbackClientConfig.BearerToken)
	if err := addFastHooks(server.GenericAPIServer, specs.v3.rolesWritten); err != nil {
		return nil, nil, err
	}
	return server, specs, retryHooks(ctx, server.GenericAPIServer, map[string]genericapiserver.PostStartHookFunc{
		addressesHook: checkAddresses(cfg.KubeAPIs.ControlPlane.VersionedInformers, &a.background),
	})
}

// aggregatedCheck is the /readyz check for the discovery of aggregated APIs. It waits for pods that
// serve them, which this server may not be able to reach before its API server is ready.
//
// Upstream (Kubernetes 1.37) does not export the name. Remove it when it does. TestUpstreamSource
// finds it.
const aggregatedCheck = "poststarthook/apiservice-discovery-controller"

// Ready returns an error until /readyz succeeds, except for the discovery of aggregated APIs.
func (a *APIServer) Ready(ctx context.Context) error { return a.check(ctx, "/readyz", aggregatedCheck) }

// WaitForDiscovery waits until the aggregated APIs are discovered or ctx ends. Before that, the
// namespace controller would not delete their objects.
func (a *APIServer) WaitForDiscovery(ctx context.Context) error {
	return poll.Forever(ctx, func(ctx context.Context) error { return a.check(ctx, "/readyz/"+aggregatedCheck) })
}

func (a *APIServer) check(ctx context.Context, path string, exclude ...string) error {
	s := a.loopback.Load()
	if s == nil {
		return errors.New("kube-apiserver is starting")
	}
	return s.get(ctx, path, exclude...)
}

// WaitForServing waits until requests can be served or ctx ends. On a new cluster, that is a second
// before Ready, so components that retry can start earlier.
func (a *APIServer) WaitForServing(ctx context.Context) error {
	select {
	case <-a.served:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("wait for kube-apiserver: %w", ctx.Err())
	}
}

// addPlugin adds and enables an admission plugin, after all others.
func addPlugin(opts *options.ServerRunOptions, name string, plugin admission.Interface) {
	a := opts.Admission.GenericAdmission
	a.Plugins.Register(name, func(io.Reader) (admission.Interface, error) { return plugin, nil })
	a.RecommendedPluginOrder = append(slices.Clone(a.RecommendedPluginOrder), name)
}
