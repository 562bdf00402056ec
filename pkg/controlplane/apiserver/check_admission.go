package apiserver

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"k8s.io/apimachinery/pkg/runtime"
	utilruntime "k8s.io/apimachinery/pkg/util/runtime"
	"k8s.io/apiserver/pkg/admission"
	apiserverapi "k8s.io/apiserver/pkg/apis/apiserver"
	apiserverv1 "k8s.io/apiserver/pkg/apis/apiserver/v1"
	apiserverv1alpha1 "k8s.io/apiserver/pkg/apis/apiserver/v1alpha1"
	genericoptions "k8s.io/apiserver/pkg/server/options"
	"k8s.io/kubernetes/cmd/kube-apiserver/app/options"
	podsecurityload "k8s.io/pod-security-admission/admission/api/load"
	podsecurityvalidation "k8s.io/pod-security-admission/admission/api/validation"
	"sigs.k8s.io/yaml"

	"github.com/kelp-project/kelp/pkg/internal/arguments"
)

const enablePluginsArg = "enable-admission-plugins"

// errUnconfigured ends the error about a plugin that needs a configuration, and has none.
var errUnconfigured = errors.New("configure the plugin in a file for " + admissionArg)

// creatable are the admission plugins whose constructors validate their configuration and have no side
// effects. That of PodNodeSelector never returns from some invalid files.
var creatable = []string{
	"EventRateLimit", "ImagePolicyWebhook", "MutatingAdmissionWebhook", "PodTolerationRestriction", "ResourceQuota", "ValidatingAdmissionWebhook",
}

// checkAdmission returns an error if an admission plugin would reject its configuration, or needs one.
func checkAdmission(opts *options.ServerRunOptions, set *arguments.Set) error {
	a := opts.Admission.GenericAdmission
	enablesWithoutFile := a.ConfigFile == "" && isFromUser(set, enablePluginsArg)
	if !isFromUser(set, admissionArg) && !enablesWithoutFile {
		return nil // the configuration is kelp's
	}
	if a.ConfigFile == "" {
		return explain(set, enablePluginsArg, checkPlugins(a))
	}
	text, err := os.ReadFile(a.ConfigFile)
	if errors.Is(err, os.ErrNotExist) {
		return nil // CheckValues reports it
	}
	if err == nil {
		err = checkPluginFiles(a, text)
	}
	if err == nil {
		err = checkPlugins(a)
	}
	if errors.Is(err, errUnconfigured) && isFromUser(set, enablePluginsArg) { // the user may have changed either input
		lacksPlugin := errors.New("the file does not configure that plugin")
		return errors.Join(explain(set, enablePluginsArg, err), explain(set, admissionArg, lacksPlugin))
	}
	return explain(set, admissionArg, err)
}

// isEnabled reports whether the API server creates a plugin.
func isEnabled(a *genericoptions.AdmissionOptions, name string) bool {
	isOff := a.DefaultOffPlugins.Has(name) || slices.Contains(a.DisablePlugins, name)
	isOn := !isOff || slices.Contains(a.EnablePlugins, name)
	return isOn && slices.Contains(a.RecommendedPluginOrder, name)
}

// checkPluginFiles returns an error if the file of a plugin cannot be read. Upstream would end the process.
func checkPluginFiles(a *genericoptions.AdmissionOptions, text []byte) error {
	var conf apiserverv1.AdmissionConfiguration
	if yaml.Unmarshal(text, &conf) != nil {
		return nil //nolint:nilerr // checkPlugins reports it
	}
	for _, p := range conf.Plugins {
		if p.Path == "" || p.Configuration != nil || !isEnabled(a, p.Name) {
			continue
		}
		file := p.Path
		if !filepath.IsAbs(file) {
			file = filepath.Join(filepath.Dir(a.ConfigFile), file)
		}
		if _, err := os.ReadFile(file); err != nil {
			return fmt.Errorf("read configuration of the admission plugin %s: %w", p.Name, err)
		}
	}
	return nil
}

func admissionConfigOf(a *genericoptions.AdmissionOptions) (admission.ConfigProvider, error) {
	scheme := runtime.NewScheme()
	utilruntime.Must(apiserverapi.AddToScheme(scheme))
	utilruntime.Must(apiserverv1alpha1.AddToScheme(scheme))
	utilruntime.Must(apiserverv1.AddToScheme(scheme))
	return admission.ReadAdmissionConfiguration(a.RecommendedPluginOrder, a.ConfigFile, scheme)
}

// checkPlugins gives each enabled plugin its configuration.
func checkPlugins(a *genericoptions.AdmissionOptions) error {
	provider, err := admissionConfigOf(a)
	if err != nil {
		return err
	}
	for _, name := range append([]string{podSecurity}, creatable...) {
		if !isEnabled(a, name) {
			continue
		}
		conf, err := provider.ConfigFor(name)
		if err != nil {
			return err
		}
		if conf == nil && !slices.Contains(a.EnablePlugins, name) {
			continue // a default plugin works without a configuration
		}
		err = checkPlugin(a.Plugins, name, conf)
		if err != nil && conf == nil {
			return fmt.Errorf("%w; %w", err, errUnconfigured)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

const podSecurity = "PodSecurity"

// checkPlugin returns an error if a plugin rejects its configuration, which may be nil.
func checkPlugin(plugins *admission.Plugins, name string, conf io.Reader) error {
	if name == podSecurity { // the plugin validates it only when it has its clients
		loaded, err := podsecurityload.LoadFromReader(conf)
		if err == nil {
			err = podsecurityvalidation.ValidatePodSecurityConfiguration(loaded).ToAggregate()
		}
		if err != nil {
			return fmt.Errorf("admission plugin %s: %w", name, err)
		}
		return nil
	}
	var witness creationWitness
	_, err := plugins.InitPlugin(name, conf, &witness)
	if witness.created {
		return nil // the error only says that the plugin has no clients
	}
	return err
}

// creationWitness is an initializer that only notes that the constructor of a plugin has succeeded.
type creationWitness struct{ created bool }

func (w *creationWitness) Initialize(admission.Interface) { w.created = true }
