package reload

import "github.com/kelp-project/kelp/pkg/config"

// NeedsRestart returns the changed settings and facts of the host that take effect only after a restart.
// It is safe for concurrent use.
func (r *Reloader) NeedsRestart() []string {
	names := config.Settings(r.State().NeedsRestart)
	if host := r.host.Load(); host != nil {
		names = append(names, *host...)
	}
	return names
}

// SetHostChanges replaces the facts of the host that NeedsRestart returns. It is safe for concurrent use.
func (r *Reloader) SetHostChanges(names []string) {
	r.host.Store(&names)
	r.reloaded.Send()
}

// Reloaded returns a channel, for one receiver, that gets a value after each check of the
// configuration: when a file changes, and once a minute.
func (r *Reloader) Reloaded() <-chan struct{} { return r.reloaded }
