package apiserver

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	apiserverapi "k8s.io/apiserver/pkg/apis/apiserver"
	apiserverv1 "k8s.io/apiserver/pkg/apis/apiserver/v1"
	apiservervalidation "k8s.io/apiserver/pkg/apis/apiserver/validation"
	"k8s.io/apiserver/pkg/authentication/token/tokenfile"
	"k8s.io/apiserver/pkg/server/egressselector"
	genericoptions "k8s.io/apiserver/pkg/server/options"
	utilfeature "k8s.io/apiserver/pkg/util/feature"
	"k8s.io/apiserver/pkg/util/webhook"
	"k8s.io/client-go/rest"
	tracingapi "k8s.io/component-base/tracing/api/v1"
	"k8s.io/kubernetes/cmd/kube-apiserver/app/options"
	"k8s.io/kubernetes/pkg/auth/authorizer/abac"

	"github.com/kelp-project/kelp/pkg/internal/arguments"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
)

// isFromUser reports whether the user has set an argument.
func isFromUser(set *arguments.Set, name string) bool {
	for _, e := range set.Entries() {
		if e.Key == name {
			return slices.ContainsFunc(e.Values, func(v arguments.Value) bool { return v.Source == arguments.FromUser })
		}
	}
	return false
}

// explain returns the problem of an argument, or nil if err is nil.
func explain(set *arguments.Set, name string, err error) error {
	if err == nil {
		return nil
	}
	return set.Problem(name, err)
}

// checkNamedFiles reads the user's files with the functions that upstream calls only when it builds the
// server. None of these functions connects to anything.
func checkNamedFiles(opts *options.ServerRunOptions, set *arguments.Set) error {
	var problems []error
	for _, f := range []struct {
		argument, file string
		read           func(string) error
	}{
		{"token-auth-file", opts.Authentication.TokenFile.TokenFile, readTokens},
		{"authentication-token-webhook-config-file", opts.Authentication.WebHook.ConfigFile, readWebhook},
		{"authorization-webhook-config-file", opts.Authorization.WebhookConfigFile, readWebhook},
		{"authorization-policy-file", opts.Authorization.PolicyFile, readABACPolicy},
		{"audit-webhook-config-file", auditWebhookFile(opts), readWebhook},
		{egressArg, opts.EgressSelector.ConfigFile, readEgress},
		{"tracing-config-file", opts.Traces.ConfigFile, readTracing},
		{encryptionArg, opts.Etcd.EncryptionProviderConfigFilepath, func(file string) error {
			return readEncryption(file, opts.Etcd.EncryptionProviderConfigAutomaticReload)
		}},
	} {
		if atomicfile.Exists(f.file) && isFromUser(set, f.argument) { // CheckValues reports a missing file
			problems = append(problems, explain(set, f.argument, f.read(f.file)))
		}
	}
	for _, pair := range opts.SecureServing.SNICertKeys {
		_, err := tls.LoadX509KeyPair(pair.CertFile, pair.KeyFile)
		problems = append(problems, explain(set, "tls-sni-cert-key", err))
	}
	// Only root can read most of these files, and other users may validate a configuration, too.
	return errors.Join(slices.DeleteFunc(problems, func(err error) bool { return errors.Is(err, fs.ErrPermission) })...)
}

// auditWebhookFile returns the kubeconfig of the audit webhook. Upstream does not read it without a policy.
func auditWebhookFile(opts *options.ServerRunOptions) string {
	if opts.Audit.PolicyFile == "" {
		return ""
	}
	return opts.Audit.WebhookOptions.ConfigFile
}

func readTokens(file string) error {
	_, err := tokenfile.NewCSV(file)
	return err
}

func readABACPolicy(file string) error {
	_, err := abac.NewFromFile(file)
	return err
}

func readWebhook(file string) error {
	client, err := webhook.LoadKubeconfig(file, nil)
	if err != nil {
		return err
	}
	_, err = rest.TLSConfigFor(client)
	return err
}

func readEgress(file string) error {
	conf, err := egressselector.ReadEgressSelectorConfiguration(file)
	if err != nil {
		return err
	}
	return egressselector.ValidateEgressSelectorConfiguration(conf).ToAggregate()
}

func readTracing(file string) error {
	conf, err := genericoptions.ReadTracingConfiguration(file)
	if err != nil {
		return err
	}
	return tracingapi.ValidateTracingConfiguration(conf, utilfeature.DefaultFeatureGate, nil).ToAggregate()
}

// readEncryption validates an EncryptionConfiguration. Upstream's loader also connects to key services.
func readEncryption(file string, reload bool) error {
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	scheme := runtime.NewScheme()
	utilruntime.Must(apiserverapi.AddToScheme(scheme))
	utilruntime.Must(apiserverv1.AddToScheme(scheme))
	object, _, err := serializer.NewCodecFactory(scheme, serializer.EnableStrict).UniversalDecoder().Decode(text, nil, nil)
	if runtime.IsMissingKind(err) || runtime.IsMissingVersion(err) { // these errors quote the keys
		return errors.New("the file lacks apiVersion or kind")
	}
	if err != nil {
		return err
	}
	conf, ok := object.(*apiserverapi.EncryptionConfiguration)
	if !ok {
		return errors.New("the file is no EncryptionConfiguration")
	}
	if invalid := apiservervalidation.ValidateEncryptionConfiguration(conf, reload); len(invalid) > 0 {
		return fmt.Errorf("%s: %s: %s", invalid[0].Field, invalid[0].Type, invalid[0].Detail) // the value may be a key
	}
	return nil
}

// checkAuditLog returns an error if the API server could not open the user's audit log. It creates nothing.
func checkAuditLog(set *arguments.Set) error {
	const argument = "audit-log-path"
	file, _ := set.Get(argument)
	if !filepath.IsAbs(file) || !isFromUser(set, argument) {
		return nil
	}
	if info, err := os.Stat(file); err == nil && info.IsDir() || strings.HasSuffix(file, "/") {
		return set.Problem(argument, fmt.Errorf("%s is a directory; name a file, such as %s", file, filepath.Join(file, "audit.log")))
	}
	err := unix.Access(file, unix.W_OK)
	for dir := file; errors.Is(err, unix.ENOENT) && dir != "/"; { // upstream creates what is missing
		dir = filepath.Dir(dir)
		err = unix.Access(dir, unix.W_OK)
	}
	if errors.Is(err, unix.ENOTDIR) || errors.Is(err, unix.EROFS) {
		return set.Problem(argument, fmt.Errorf("create %s: %w", file, err))
	}
	return nil
}
