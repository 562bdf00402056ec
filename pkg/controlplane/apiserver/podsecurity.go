package apiserver

import (
	podsecurityload "k8s.io/pod-security-admission/admission/api/load"
	podsecurityapi "k8s.io/pod-security-admission/api"

	"github.com/kelp-project/kelp/pkg/config"
)

// HasPodSecurityDefault reports whether the profile or the user has set a level for namespaces without a label.
func (a *APIServer) HasPodSecurityDefault() (bool, error) {
	if a.cfg.Profile == config.ProfileHardened {
		return true, nil
	}
	opts, _, err := a.options()
	if err != nil {
		return false, err
	}
	provider, err := admissionConfigOf(opts.Admission.GenericAdmission)
	if err != nil {
		return false, err
	}
	text, err := provider.ConfigFor(podSecurity)
	if err != nil {
		return false, err
	}
	loaded, err := podsecurityload.LoadFromReader(text)
	return err == nil && loaded.Defaults.Enforce != string(podsecurityapi.LevelPrivileged), err
}
