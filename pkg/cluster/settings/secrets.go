package settings

import (
	"context"
	"errors"
	"maps"
	"path/filepath"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/kelp-project/kelp/pkg/cluster/state"
	"github.com/kelp-project/kelp/pkg/config"
	"github.com/kelp-project/kelp/pkg/host/membership"
	"github.com/kelp-project/kelp/pkg/internal/atomicfile"
	"github.com/kelp-project/kelp/pkg/internal/poll"
	"github.com/kelp-project/kelp/pkg/internal/wakeup"
)

// The secret settings of the cluster. Servers share them, and agents never get them.
const (
	webhook   = "alerts.webhook"
	heartbeat = "alerts.heartbeat"
)

// secretValues are secret settings by path.
type secretValues map[string]string

func secretsOf(a config.Alerts) secretValues {
	return secretValues{webhook: a.Webhook, heartbeat: a.Heartbeat}
}

func (v secretValues) into(a config.Alerts) config.Alerts {
	a.Webhook, a.Heartbeat = v[webhook], v[heartbeat]
	return a
}

// IsSharedSecret reports whether a setting is a secret that servers share.
func IsSharedSecret(path string) bool { return path == webhook || path == heartbeat }

// secretsFile is what a server remembers, so that it can start without the datastore.
type secretsFile struct {
	Cluster secretValues `json:"cluster"`
	// Published are the values of this server's configuration that it has given to the cluster. They
	// tell a setting that was removed from one that the server never had, as after a recovery.
	Published secretValues `json:"published"`
}

// Secrets shares the secret settings between servers. It is safe for concurrent use.
type Secrets struct {
	paths     config.Paths
	documents *state.Store
	notify    func(config.Alerts)
	changed   wakeup.Signal

	mu    sync.Mutex
	own   config.Alerts
	known secretsFile
}

// NewSecrets calls notify with the settings in effect, at once and when they may have changed.
func NewSecrets(cfg config.Config, documents *state.Store, notify func(config.Alerts)) *Secrets {
	s := &Secrets{paths: cfg.Paths(), documents: documents, notify: notify, changed: wakeup.New(), own: cfg.Alerts}
	s.update(func() { _, _ = atomicfile.ReadJSON(s.paths.SecretSettings, &s.known) }) // Run replaces a damaged file
	return s
}

// Alerts returns the settings of alerts that are in effect on this machine.
func Alerts(cfg config.Config) (found config.Alerts) {
	NewSecrets(cfg, nil, func(a config.Alerts) { found = a })
	return found
}

// Apply takes a changed configuration of this server.
func (s *Secrets) Apply(_ context.Context, cfg config.Config) error {
	s.update(func() { s.own = cfg.Alerts })
	s.changed.Send()
	return nil
}

func (s *Secrets) update(change func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change()
	values := secretValues{}
	maps.Copy(values, s.known.Cluster)
	maps.Copy(values, unpublished(secretsOf(s.own), s.known.Published))
	s.notify(values.into(s.own))
}

func unpublished(own, published secretValues) secretValues {
	changes := maps.Clone(own)
	maps.DeleteFunc(changes, func(path, value string) bool { return published[path] == value })
	return changes
}

// Run publishes the secrets of this server and follows those of the cluster, until ctx ends.
func (s *Secrets) Run(ctx context.Context) error {
	member, _, err := membership.Read(s.paths)
	if err != nil {
		return err
	}
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error {
		return state.Follow(ctx, s.documents, secretsDocument, func(context.Context) (bool, error) {
			s.changed.Send()
			return true, nil
		})
	})
	group.Go(func() error {
		overwrite := !member.Joined() // a restore may have brought old values back
		loop := poll.Loop{Changed: s.changed, Warning: "failed to share the cluster's secret settings"}
		return loop.Run(ctx, func(ctx context.Context) error {
			if err := s.exchange(ctx, overwrite); err != nil {
				return err
			}
			overwrite = false
			return s.save()
		})
	})
	return group.Wait()
}

// exchange writes the changes of this server, or all values that it has, and reads the result.
func (s *Secrets) exchange(ctx context.Context, overwrite bool) error {
	s.mu.Lock()
	own, published := secretsOf(s.own), s.known.Published
	s.mu.Unlock()
	changes := unpublished(own, published)
	if overwrite {
		maps.Copy(changes, unpublished(own, nil))
	}
	if err := writeSecrets(ctx, s.documents, changes); err != nil {
		return err
	}
	cluster, err := readSecrets(ctx, s.documents)
	if err == nil {
		s.update(func() { s.known = secretsFile{Cluster: cluster, Published: unpublished(own, nil)} })
	}
	return err
}

// save is called only by Run, which alone changes what is known.
func (s *Secrets) save() error {
	file := s.paths.SecretSettings
	if len(s.known.Cluster)+len(s.known.Published) == 0 && !atomicfile.Exists(file) {
		return nil
	}
	return errors.Join(atomicfile.MkdirAll(filepath.Dir(file), 0o700), atomicfile.WriteJSON(file, s.known))
}
