package apiserver

import (
	"encoding/csv"
	"errors"
	"fmt"
	"net/url"
	"os"
	"slices"

	genericoptions "k8s.io/apiserver/pkg/server/options"
	"k8s.io/kubernetes/cmd/kube-apiserver/app/options"
	"k8s.io/kubernetes/pkg/kubeapiserver/authorizer/modes"

	"github.com/kelp-project/kelp/pkg/controlplane/internal/flags"
	"github.com/kelp-project/kelp/pkg/health"
)

// ignoredArguments returns a problem for each argument with which the API server starts, although the
// argument does not have its effect. user has the arguments that the user has set.
//
// Upstream (Kubernetes 1.37) only logs these cases, some of them only at a higher verbosity. Remove a
// case when upstream rejects it. TestUpstreamSource finds the messages.
func ignoredArguments(opts *options.ServerRunOptions, user []string) error {
	return errors.Join(
		ignoredAudit(opts.Audit, user),
		ignoredAnonymous(opts),
		ignoredWebhookCache(opts),
		ignoredDiscovery(opts.Authentication.ServiceAccounts.Issuers),
		ignoredTokens(opts.Authentication.TokenFile.TokenFile),
		ignoredWatchCache(opts.Etcd.WatchCacheSizes, user),
	)
}

// argument returns the place of an argument, for a problem.
func argument(name string) string { return name + " in args.apiserver" }

// ignoredAudit reports an audit that lacks its policy or its destination.
func ignoredAudit(audit *genericoptions.AuditOptions, user []string) error {
	var destinations []string
	if audit.LogOptions.Path != "" {
		destinations = append(destinations, "audit-log-path")
	}
	if audit.WebhookOptions.ConfigFile != "" {
		destinations = append(destinations, "audit-webhook-config-file")
	}
	if audit.PolicyFile != "" {
		if len(destinations) > 0 || !flags.HasArg(user, auditPolicyArg) {
			return nil
		}
		return health.Ignored(argument(auditPolicyArg), "the API server records no audit events without a log or a webhook",
			"add audit-log-path or audit-webhook-config-file, and restart kelp")
	}
	var problems []error
	for _, name := range destinations {
		problems = append(problems, health.Ignored(argument(name), "the API server records no audit events without a policy",
			"add audit-policy-file, and restart kelp"))
	}
	return errors.Join(problems...)
}

func ignoredAnonymous(opts *options.ServerRunOptions) error {
	anonymous := opts.Authentication.Anonymous
	requested := anonymous.FlagsSet && anonymous.Allow
	if !requested || !slices.Contains(opts.Authorization.Modes, modes.ModeAlwaysAllow) {
		return nil
	}
	return health.Ignored(argument("anonymous-auth"), "the API server rejects anonymous requests while authorization-mode contains AlwaysAllow",
		"remove one of the two arguments, and restart kelp")
}

func ignoredWebhookCache(opts *options.ServerRunOptions) error {
	hook, shortest := opts.Authentication.WebHook, opts.Authentication.TokenSuccessCacheTTL
	if hook.ConfigFile == "" || hook.CacheTTL <= 0 || hook.CacheTTL >= shortest {
		return nil
	}
	return health.Ignored(argument("authentication-token-webhook-cache-ttl"), fmt.Sprintf("the API server remembers each valid token for %s", shortest),
		fmt.Sprintf("set it to %s or more, and restart kelp", shortest))
}

// ignoredDiscovery reports an issuer of service account tokens for which the API server publishes no
// keys. Other systems then cannot verify these tokens.
func ignoredDiscovery(issuers []string) error {
	if len(issuers) == 0 {
		return nil // the API server does not start
	}
	issuer, err := url.Parse(issuers[0])
	if err == nil && issuer.Scheme == "https" && issuer.RawQuery == "" && issuer.Fragment == "" {
		return nil
	}
	return health.Problem{
		Code:   health.InputIgnored,
		Object: argument("service-account-issuer"),
		Cause: "the API server has disabled /.well-known/openid-configuration and /openid/v1/jwks, with which other systems verify the tokens of pods: " +
			"the first " + argument("service-account-issuer") + " is not an https URL without query and fragment",
		Remedy: "add such a URL as the first service-account-issuer, keep the present one after it so that existing tokens stay valid, and restart kelp",
	}
}

// ignoredTokens reports the first line of a file with static tokens that authenticates nobody. It names
// only lines, because the file is secret.
func ignoredTokens(path string) error {
	if path == "" {
		return nil
	}
	file, err := os.Open(path)
	if err != nil {
		return nil //nolint:nilerr // the API server does not start
	}
	defer file.Close()
	const remedy = "give each user a token of their own, and restart kelp"
	reader := csv.NewReader(file)
	reader.FieldsPerRecord = -1
	lineOf := map[string]int{} // by token
	for {
		record, err := reader.Read()
		if err != nil {
			return nil //nolint:nilerr // the end of the file, or the API server does not start
		}
		token := record[0]
		line, _ := reader.FieldPos(0)
		if token == "" {
			return health.Ignored(fmt.Sprintf("line %d of %s", line, path), "its token is empty", remedy)
		}
		if earlier, repeated := lineOf[token]; repeated {
			reason := fmt.Sprintf("line %d contains the same token, and the API server uses the later line", line)
			return health.Ignored(fmt.Sprintf("line %d of %s", earlier, path), reason, remedy)
		}
		lineOf[token] = line
	}
}

// ignoredWatchCache reports sizes of watch caches. Only the size 0, which disables the cache of a
// resource, has an effect.
func ignoredWatchCache(configured, user []string) error {
	const reason = "the API server chooses the sizes of its watch caches itself"
	var problems []error
	if flags.HasArg(user, "default-watch-cache-size") {
		problems = append(problems, health.Ignored(argument("default-watch-cache-size"), reason, "remove the argument, and restart kelp"))
	}
	sizes, _ := genericoptions.ParseWatchCacheSizes(configured) // the API server does not start with invalid sizes
	for _, size := range sizes {
		if size > 0 {
			place := "each size above 0 of " + argument("watch-cache-sizes")
			problems = append(problems, health.Ignored(place, reason, "remove these sizes, and restart kelp"))
			break
		}
	}
	return errors.Join(problems...)
}
