package drill

import (
	"errors"
	"net/netip"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/fencing"
)

// Current returns the drill that this machine holds, or nil.
func Current(paths config.Paths) (*fencing.Drill, error) {
	epoch, err := fencing.Current(paths)
	return epoch.Drill, err
}

// Restrict returns a configuration without the settings through which a copy would act as the
// original. It applies to each configuration of a drill, whatever its source is.
func Restrict(cfg config.Config) config.Config {
	cfg = WithoutIdentity(cfg)
	cfg.S3.Bucket, cfg.S3.AuthFrom = "", ""
	cfg.Snapshots.Disable = true
	// The default directory can be a shared file system, too.
	cfg.Snapshots.Dir = cfg.Paths().Snapshots + "-drill"
	return cfg
}

// WithoutIdentity returns a configuration without the addresses, names and accounts by which others
// know the original.
func WithoutIdentity(cfg config.Config) config.Config {
	cfg.API.VirtualAddress, cfg.API.TLSSANs = netip.Addr{}, nil
	cfg.Network.LoadBalancerAddresses = nil
	cfg.Gateway.ACME.Email, cfg.Gateway.ACME.DNS = "", config.ACMEDNS{}
	cfg.Alerts.Webhook, cfg.Alerts.Heartbeat = "", ""
	return cfg
}

// Effective returns the configuration that applies on this machine: it is restricted in a drill.
func Effective(cfg config.Config) (config.Config, error) {
	d, err := Current(cfg.Paths())
	if d == nil {
		return cfg, err
	}
	return Restrict(cfg), nil
}

// CheckConfig returns an error if a drill cannot run in isolation with a configuration.
func CheckConfig(cfg config.Config) error {
	switch {
	case cfg.Datastore.Endpoint != "":
		return errors.New("a drill cannot use an external datastore: remove datastore.endpoint")
	case cfg.Network.Backend == config.BackendNone:
		return errors.New("a drill cannot isolate the pods of another CNI plugin, and network.backend is none: restore on a machine in a separate network instead")
	case cfg.Components.DisableAgent:
		return errors.New("a drill runs all pods on this machine: remove components.disableAgent")
	}
	return nil
}
