package reload

import (
	"errors"
	"slices"

	"github.com/kelp-project/kelp/pkg/config"
)

// keepAddresses takes the results of Source.Load. While the interface of the running node is gone, as that of
// a stopped VPN, it keeps the addresses that came from there: the configuration is not to blame.
func (r *Reloader) keepAddresses(desired config.Config, origins config.Origins, err error) (config.Config, config.Origins, error) {
	missing, isMissing := errors.AsType[*config.MissingAddressError](err)
	if !isMissing || missing.Interface == "" || missing.Interface != r.running.Network.Interface || !r.origins["node.ips"].Computed {
		return desired, origins, err
	}
	computed := slices.DeleteFunc([]string{"node.ips", "api.bindAddress", "api.advertiseAddress"}, func(path string) bool {
		origin, found := origins[path]
		isSet := found && !origin.Computed
		return isSet || !r.origins[path].Computed
	})
	return desired.Merge(r.running, computed), origins.Merge(r.origins, computed), nil
}
