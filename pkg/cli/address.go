package cli

import (
	"errors"
	"net/netip"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/daemon"
	"github.com/kelp-project/kelp/pkg/pki"
)

// awaitAddress makes a service wait for the addresses of its node, which can come after the boot. If it
// has waited, the start is over. In a shell, a missing address is an error.
func awaitAddress(c *cli.Context, usage error) (waited bool, err error) {
	if !isService() || usage != nil {
		return false, nil
	}
	cfg, _, _ := config.Load(loadOptions(c)) // the start reports errors
	return daemon.AwaitAddress(cfg, func() daemon.MissingAddress { return missingAddress(c) })
}

func missingAddress(c *cli.Context) daemon.MissingAddress {
	cfg, origins, err := buildConfig(loadOptions(c))
	host, hostErr := pki.DetectHost(cfg.Paths())
	var missing *config.MissingAddressError
	switch {
	case hostErr != nil, host.Node == "" && cfg.Server != "": // only the server knows the IP families
	case errors.As(err, &missing):
		_, _, lastErr := lastConfig(cfg) // if that is complete, the cause can be a mistake in the new one
		return daemon.MissingAddress{Reason: missing.Error(), Required: lastErr != nil}
	case err == nil && host.Node != "":
		wanted := cfg.Node.IPs
		if origins["node.ips"].Computed {
			wanted = registeredAddresses(cfg, host)
		}
		if i := slices.IndexFunc(wanted, func(a netip.Addr) bool { return host.InterfaceOf(a) == "" }); i >= 0 {
			return daemon.MissingAddress{Reason: "this machine does not have " + wanted[i].String() + ", the address of its node"}
		}
	}
	return daemon.MissingAddress{}
}

// orRegisteredAddresses completes a configuration with the addresses of the node, if the machine only lacks
// them at the moment. Commands must work while a VPN or a cable is down.
func orRegisteredAddresses(cfg config.Config, invalid error) (config.Config, error) {
	if !lacksAddress(invalid) {
		return cfg, invalid
	}
	host, err := pki.DetectHost(cfg.Paths())
	addresses := registeredAddresses(cfg, host)
	if err != nil || len(addresses) == 0 {
		return cfg, invalid
	}
	cfg.Node.IPs = addresses
	return cfg.Complete(host)
}

func registeredAddresses(cfg config.Config, host config.Host) []netip.Addr {
	return slices.DeleteFunc(slices.Clone(host.Registered), func(a netip.Addr) bool { return slices.Contains(cfg.Node.ExternalIPs, a) })
}

func lacksAddress(err error) bool { return errors.As(err, new(*config.MissingAddressError)) }
