package apiserver

import (
	"fmt"
	"time"

	"k8s.io/component-base/metrics/legacyregistry"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/controlplane/internal/flags"
	"github.com/kelp-project/kelp/pkg/internal/arguments"
)

const encryptionArg = "encryption-provider-config"

// encryptionPollInterval is how often the API server checks its encryption configuration. With
// upstream's interval of a minute, a key rotation would take several minutes.
const encryptionPollInterval = 2 * time.Second

// UserManagesEncryption reports whether the user has configured the encryption of Secrets.
func UserManagesEncryption(cfg config.Config) bool {
	return flags.HasArg(cfg.Args.APIServer, encryptionArg)
}

// UserEncryptionFile returns the path of the user's EncryptionConfiguration, or "".
func UserEncryptionFile(cfg config.Config) string {
	s := arguments.NewSet("kube-apiserver")
	if s.Merge(cfg.Args.APIServer, func(string) bool { return true }) != nil {
		return "" // the API server does not start with them
	}
	file, _ := s.Get(encryptionArg)
	return file
}

// LoadedEncryptionHash returns the hash of the encryption configuration that the API server has
// loaded, "sha256:…" in hexadecimal, or "" for none.
//
// Upstream (Kubernetes 1.37) has the hash only in a metric. Remove it when a function returns it.
// TestUpstreamSource finds the name of the metric.
func LoadedEncryptionHash() (string, error) {
	families, err := legacyregistry.DefaultGatherer.Gather()
	if err != nil {
		return "", fmt.Errorf("read metrics of kube-apiserver: %w", err)
	}
	for _, f := range families {
		if f.GetName() != "apiserver_encryption_config_controller_last_config_info" {
			continue
		}
		for _, m := range f.GetMetric() {
			for _, l := range m.GetLabel() {
				if l.GetName() == "hash" {
					return l.GetValue(), nil
				}
			}
		}
	}
	return "", nil
}
