package reload

import "github.com/kelp-project/kelp/pkg/config"

// NeedsRestart returns the changed settings that take effect only after a restart. It is safe for
// concurrent use.
func (r *Reloader) NeedsRestart() []string { return config.Settings(r.State().NeedsRestart) }

// Reloaded returns a channel, for one receiver, that gets a value after each check of the
// configuration: when a file changes, and once a minute.
func (r *Reloader) Reloaded() <-chan struct{} { return r.reloaded }
