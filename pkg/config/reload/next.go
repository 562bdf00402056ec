package reload

import (
	"errors"
	"fmt"
	"slices"

	"github.com/kelp-project/kelp/pkg/config"
)

// Accepted returns the last valid configuration, with the changes that need a restart. A restart in
// place uses it. It is safe for concurrent use.
func (r *Reloader) Accepted() (config.Config, config.Origins) {
	r.accepted.mu.Lock()
	defer r.accepted.mu.Unlock()
	return r.accepted.config, r.accepted.origins
}

// Next returns the configuration of the next start of the service, which reads its environment file
// again. If that start would reject the variables, Next returns the reason and the last valid
// configuration. It is safe for concurrent use.
func (r *Reloader) Next() (config.Config, config.Origins, error) {
	cfg, origins := r.Accepted()
	if r.opts.Source.LoadNext == nil || r.State().Problem != "" { // the configuration is to blame
		return cfg, origins, nil
	}
	next, nextOrigins, differs, err := r.opts.Source.LoadNext()
	if !differs || errors.As(err, new(*config.MissingAddressError)) {
		return cfg, origins, nil
	}
	if err == nil {
		err = checkFixed(config.Diff(cfg, origins, next, nextOrigins))
	}
	if err != nil {
		return cfg, origins, fmt.Errorf("with the variables in %s: %w", config.EnvironmentFile, err)
	}
	return next, nextOrigins, nil
}

// withReplaced returns a configuration with the last working inputs that the process uses, unless the
// changes replace them. Otherwise a mistake in a file of one component would block all other settings.
func (r *Reloader) withReplaced(desired config.Config, changes []config.Change) config.Config {
	var unchanged []string
	for _, setting := range r.opts.Source.Replaced {
		if !slices.Contains(config.Settings(changes), setting) {
			unchanged = append(unchanged, setting)
		}
	}
	return desired.Merge(r.opts.Running, unchanged)
}
