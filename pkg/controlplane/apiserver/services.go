package apiserver

import (
	"context"
	"sync"

	"github.com/containerd/log"
	utilnet "k8s.io/apimachinery/pkg/util/net"
	apiserverapi "k8s.io/apiserver/pkg/apis/apiserver"
	genericapiserver "k8s.io/apiserver/pkg/server"
	"k8s.io/apiserver/pkg/server/egressselector"
	"k8s.io/kubernetes/cmd/kube-apiserver/app/options"
	kubeoptions "k8s.io/kubernetes/pkg/kubeapiserver/options"

	"github.com/kelp-project/kelp/pkg/controlplane/apiserver/external"
	"github.com/kelp-project/kelp/pkg/health"
)

// reportFeatures reports the features that the options ask for and that do not work, from when the API
// server serves requests until stop is called. The options must not be completed yet, because that
// overwrites what upstream ignores.
func (a *APIServer) reportFeatures(ctx context.Context, opts *options.ServerRunOptions) (stop func()) {
	ignored := ignoredArguments(opts, a.cfg.Args.APIServer)
	ctx, cancel := context.WithCancel(ctx)
	var reporting sync.WaitGroup
	reporting.Go(func() {
		if a.WaitForServing(ctx) != nil {
			return // ctx has ended
		}
		health.Report(ctx, health.InputIgnored, ignored)
		sources, err := serviceSources(opts, AuthenticationFile(a.in.Paths))
		if err != nil {
			log.G(ctx).WithError(err).Error("failed to read egress configuration; failing issuers and webhooks are not reported")
			return
		}
		external.NewMonitor(sources).Run(ctx)
	})
	return func() {
		cancel()
		reporting.Wait()
	}
}

// serviceSources returns the parts of the options that name issuers or webhooks. ownFile is kelp's
// authentication configuration, which names no issuer.
func serviceSources(opts *options.ServerRunOptions, ownFile string) ([]external.Source, error) {
	var generic genericapiserver.Config
	if err := opts.EgressSelector.ApplyTo(&generic); err != nil {
		return nil, err
	}
	routes := egressRoutes{generic.EgressSelector}
	controlPlane := routes.dialer(egressselector.ControlPlane)

	var sources []external.Source
	authentication, authorization, audit := opts.Authentication, opts.Authorization, opts.Audit
	file := authentication.AuthenticationConfigFile
	if authentication.OIDC.IssuerURL != "" || file != "" && file != ownFile {
		sources = append(sources, external.Source{
			ReloadedFile: file,
			Load:         func() ([]external.Service, error) { return issuers(authentication, routes) },
		})
	}
	if hook := authentication.WebHook; hook.ConfigFile != "" {
		sources = append(sources, external.Source{Load: func() ([]external.Service, error) {
			service, err := external.AuthenticationWebhook(hook.ConfigFile, hook.Version, controlPlane)
			return []external.Service{service}, err
		}})
	}
	if authorization.WebhookConfigFile != "" || authorization.AuthorizationConfigurationFile != "" {
		sources = append(sources, external.Source{
			ReloadedFile: authorization.AuthorizationConfigurationFile,
			Load:         func() ([]external.Service, error) { return authorizationWebhooks(authorization, controlPlane) },
		})
	}
	if hook := audit.WebhookOptions; hook.ConfigFile != "" && audit.PolicyFile != "" { // it is unused without a policy
		sources = append(sources, external.Source{Load: func() ([]external.Service, error) {
			service, err := external.AuditWebhook(hook.ConfigFile, hook.GroupVersionString, controlPlane)
			return []external.Service{service}, err
		}})
	}
	return sources, nil
}

// egressRoutes are the proxies through which the API server connects. The selector can be nil.
type egressRoutes struct {
	selector *egressselector.EgressSelector
}

// dialer returns nil for direct connections.
func (r egressRoutes) dialer(route egressselector.EgressType) utilnet.DialFunc {
	if r.selector == nil {
		return nil
	}
	dial, _ := r.selector.Lookup(route.AsNetworkContext()) // it reads a map, and returns no error
	return dial
}

// issuers returns the issuers of the arguments oidc-…, or of the authentication configuration.
func issuers(o *kubeoptions.BuiltInAuthenticationOptions, routes egressRoutes) ([]external.Service, error) {
	// With all options, upstream would also create the controllers that reload the CAs of clients.
	onlyIssuers := kubeoptions.BuiltInAuthenticationOptions{OIDC: o.OIDC, AuthenticationConfigFile: o.AuthenticationConfigFile}
	config, err := onlyIssuers.ToAuthenticationConfig()
	if err != nil {
		return nil, err
	}
	var services []external.Service
	for _, jwt := range config.AuthenticationConfig.JWT {
		var dial utilnet.DialFunc
		switch jwt.Issuer.EgressSelectorType {
		case apiserverapi.EgressSelectorControlPlane:
			dial = routes.dialer(egressselector.ControlPlane)
		case apiserverapi.EgressSelectorCluster:
			dial = routes.dialer(egressselector.Cluster)
		}
		service, err := external.Issuer(jwt.Issuer, o.AuthenticationConfigFile, dial)
		if err != nil {
			return nil, err
		}
		services = append(services, service)
	}
	return services, nil
}

// authorizationWebhooks returns the webhook of the arguments, or the webhooks of the authorization
// configuration.
func authorizationWebhooks(o *kubeoptions.BuiltInAuthorizationOptions, dial utilnet.DialFunc) ([]external.Service, error) {
	config, err := o.ToAuthorizationConfig(nil)
	if err != nil {
		return nil, err
	}
	var services []external.Service
	for _, authorizer := range config.AuthorizationConfiguration.Authorizers {
		if authorizer.Type != apiserverapi.TypeWebhook {
			continue
		}
		service, err := external.AuthorizationWebhook(authorizer.Name, authorizer.Webhook, dial)
		if err != nil {
			return nil, err
		}
		services = append(services, service)
	}
	return services, nil
}
